/**
 * Plots the report of the simulated year (see year.chaos-spec.ts).
 * Usage: `npx node libs/engine/retention/src/spec-support/year-plot.ts REPORT.json > docs/year.svg`
 */
import { readFileSync } from 'node:fs';
import type { Day } from '../year.chaos-spec.ts';

const [WIDTH, HEIGHT, LEFT, TOP] = [720, 150, 90, 28];

const days = JSON.parse(readFileSync(process.argv[2]!, 'utf8')) as readonly Day[];
const panels: readonly (readonly [title: string, of: (day: Day) => number])[] = [
  ['kB in the store', ({ bytes }) => bytes / 1000],
  ['objects', ({ objects }) => objects],
  ['snapshots kept', ({ snapshots }) => snapshots],
  ['requests of a backup', ({ requests }) => requests],
];

const parts = panels.map(([title, of], panel) => {
  const most = Math.max(...days.map(of));
  const top = TOP + panel * (HEIGHT + TOP);
  const points = days
    .map((day) => {
      const x = LEFT + (day.day / days.length) * (WIDTH - LEFT - 10);
      return `${x.toFixed(1)},${(top + HEIGHT * (1 - of(day) / most)).toFixed(1)}`;
    })
    .join(' ');
  const bottom = top + HEIGHT;
  return [
    `<text x="${LEFT}" y="${top - 8}" font-weight="bold">${title}</text>`,
    `<text x="${LEFT - 8}" y="${top + 10}" text-anchor="end">${Math.round(most)}</text>`,
    `<text x="${LEFT - 8}" y="${bottom}" text-anchor="end">0</text>`,
    `<path d="M${LEFT} ${top}V${bottom}H${WIDTH - 10}" fill="none" stroke="#888"/>`,
    `<polyline points="${points}" fill="none" stroke="#2563eb" stroke-width="1.5"/>`,
  ].join('\n');
});
const height = panels.length * (HEIGHT + TOP) + TOP + 10;
process.stdout.write(
  `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" font-family="sans-serif" font-size="13">
<rect width="${WIDTH}" height="${height}" fill="#fff"/>
${parts.join('\n')}
<text x="${WIDTH - 10}" y="${height - 8}" text-anchor="end">day ${days.length}</text>
</svg>
`,
);
