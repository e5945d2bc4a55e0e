export function formatHeadingLink(text: string, heading: string): string {
  return `[${text}](#${heading.toLowerCase().replaceAll(' ', '-')})`;
}

export function formatCodeBlock(language: string, text: string): string {
  return `\`\`\`${language}\n${text}\n\`\`\``;
}
