import { hash } from 'node:crypto';
import { PROBLEM_KINDS, type ProblemCode } from '@etcd-kloset/health';
import { type CloudEvent } from '@etcd-kloset/jobs/webhooks';
import { type Message, truncate } from './message.ts';

const SLACK_SECTION_LENGTH = 3000;
const PAGERDUTY_SUMMARY_LENGTH = 1024;

/** A message for an incoming webhook of Slack. `plain_text` keeps names from becoming markup, links or mentions. */
export function buildSlackMessage({ title, details, link }: Message): object {
  const buildPlainTextSection = (text: string): object => ({
    type: 'section',
    text: { type: 'plain_text', text: escapeForSlack(text), emoji: false },
  });
  const consoleLinkFooter = link && { type: 'mrkdwn', text: `<${escapeForSlack(link)}|Open the console>` };
  return {
    // Slack shows this text in push notifications.
    text: escapeForSlack(title),
    mrkdwn: false,
    unfurl_links: false,
    blocks: [
      buildPlainTextSection(title),
      ...(details === '' ? [] : [buildPlainTextSection(details)]),
      ...(consoleLinkFooter ? [{ type: 'context', elements: [consoleLinkFooter] }] : []),
    ],
  };
}

function escapeForSlack(text: string): string {
  const escapedText = text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
  return truncate(escapedText, SLACK_SECTION_LENGTH).replace(/&[a-z]*…$/, '…');
}

/** An Adaptive Card for a Teams workflow. Unlike a `TextBlock`, a `TextRun` is not interpreted as Markdown. */
export function buildTeamsMessage({ title, details, link }: Message): object {
  const buildParagraph = (text: string, weight: string): object => ({
    type: 'RichTextBlock',
    inlines: [{ type: 'TextRun', text, weight }],
  });
  const adaptiveCard = {
    $schema: 'http://adaptivecards.io/schemas/adaptive-card.json',
    type: 'AdaptiveCard',
    version: '1.2',
    body: [buildParagraph(title, 'Bolder'), ...(details === '' ? [] : [buildParagraph(details, 'Default')])],
    actions: link === undefined ? [] : [{ type: 'Action.OpenUrl', title: 'Open the console', url: link }],
  };
  return {
    type: 'message',
    attachments: [
      { contentType: 'application/vnd.microsoft.card.adaptive', contentUrl: null, content: adaptiveCard },
    ],
  };
}

/** An event of PagerDuty's Events API v2, without its routing key. */
export function buildPagerDutyTrigger(
  event: CloudEvent,
  dedupKey: string,
  { summary, details, link }: Message,
): object {
  const incident = 'problem' in event.data ? event.data : undefined;
  return {
    event_action: 'trigger',
    dedup_key: dedupKey,
    client: 'etcd-kloset',
    links: link === undefined ? [] : [{ href: link, text: 'Open the console' }],
    payload: {
      summary: truncate(summary, PAGERDUTY_SUMMARY_LENGTH),
      severity: incident?.severity ?? 'info',
      source: event.subject,
      timestamp: event.time,
      group: event.source,
      // Routing rules match the type of the event that corresponds to the problem.
      class: incident === undefined ? event.type : findEventType(incident.code as ProblemCode),
      custom_details: { details, event: event.id, problem: incident?.code },
    },
  };
}

function findEventType(code: ProblemCode): string {
  return PROBLEM_KINDS[code].events[0] ?? code;
}

export function buildPagerDutyResolve(dedupKey: string): object {
  return { event_action: 'resolve', dedup_key: dedupKey };
}

/**
 * Builds an incident's deduplication key. The key is hashed, because PagerDuty allows only 255 characters. The source
 * tells installations apart.
 */
export function buildDedupKey(source: string, key: string): string {
  return `etcd-kloset-${hash('sha256', `${source} ${key}`, 'hex').slice(0, 32)}`;
}
