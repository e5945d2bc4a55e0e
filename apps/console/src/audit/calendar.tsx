import { type components } from '@etcd-kloset/client';
import { formatCountWithNoun, formatDuration } from '../ui/format.ts';

export type ClusterAudit = components['schemas']['ClusterAudit'];

const LABELS = {
  met: 'RPO met all day',
  missed: 'RPO missed',
  suspended: 'Partly or wholly suspended',
  unknown: 'Partly or wholly unknown',
} as const;
const MONTH = new Intl.DateTimeFormat('en', { month: 'long', year: 'numeric', timeZone: 'UTC' });
const WEEKDAYS = ['Mo', 'Tu', 'We', 'Th', 'Fr', 'Sa', 'Su'];

export function CalendarLegend() {
  return (
    <div className="calendar-legend small">
      {Object.entries({ ...LABELS, incident: 'A problem began' }).map(([kind, label]) => (
        <span key={kind}>
          <span className={`day ${kind}`} /> {label}
        </span>
      ))}
    </div>
  );
}

/** The days of a report, by month. The results differ in their fill and border too, so that a greyscale print shows them. */
export function Calendar({ days, incidents }: Pick<ClusterAudit, 'days' | 'incidents'>) {
  const incidentDays = new Set(incidents.map(({ since }) => since.slice(0, 10)));
  return (
    <div className="calendar small">
      {Array.from(
        Map.groupBy(days, ({ day }) => MONTH.format(new Date(day))),
        ([month, daysOfMonth]) => (
          <div key={month} className="month">
            <strong>{month}</strong>
            {WEEKDAYS.map((weekday) => (
              <span key={weekday} className="dim" aria-hidden>
                {weekday}
              </span>
            ))}
            {daysOfMonth.map(({ day, rpo, missedSeconds, backups }) => {
              const hasIncident = incidentDays.has(day);
              const label = `${day}: ${LABELS[rpo]}${rpo === 'missed' ? ` for ${formatDuration(missedSeconds)}` : ''}, ${formatCountWithNoun(backups, 'known backup')}${hasIncident ? ', a problem began' : ''}`;
              return (
                <span
                  key={day}
                  role="img"
                  title={label}
                  className={`day ${rpo}${hasIncident ? ' incident' : ''}`}
                  style={{ gridColumn: new Date(day).getUTCDay() || 7 }}
                >
                  {Number(day.slice(8))}
                </span>
              );
            })}
          </div>
        ),
      )}
    </div>
  );
}
