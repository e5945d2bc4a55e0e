import { Text } from '@mantine/core';
import { useEffect, useRef, useState } from 'react';
import { formatBytes } from './format.ts';
import { navigate } from './hash-location.ts';
import { TONE_COLORS } from './status.tsx';
import { usesUtc, formatTime, formatAxisTime } from './time.ts';
import UPlot from 'uplot';

interface PlotProps {
  readonly title: string;
  readonly summary: string;
  /** Unix times in seconds, ascending. */
  readonly times: readonly number[];
  readonly values: readonly number[];
  /** For each point, the route that a click opens. */
  readonly links?: readonly string[];
  /** Unix times in milliseconds, which are marked in red on the time axis. */
  readonly failureTimesMs?: readonly number[];
  readonly asBars?: boolean;
}

const HEIGHT = 150;
const NONE: readonly never[] = [];

/** A line or bar chart of bytes over time. */
export function Plot({
  title,
  summary,
  times,
  values,
  links: routePerPoint = NONE,
  failureTimesMs = NONE,
  asBars = false,
}: PlotProps) {
  const containerRef = useRef<HTMLDivElement>(null);
  const [hoveredIndex, setHoveredIndex] = useState<number | null>(null);
  useEffect(() => {
    const containerElement = containerRef.current!;
    const readCssColor = (name: string): string =>
      getComputedStyle(document.documentElement).getPropertyValue(name);
    const readThemeColors = (): { line: string; text: string; grid: string; error: string } => ({
      line: readCssColor('--kloset-busy'),
      text: readCssColor('--mantine-color-dimmed'),
      grid: readCssColor('--mantine-color-default-border'),
      error: readCssColor('--kloset-error'),
    });
    const sharedAxisStyle = {
      stroke: () => readThemeColors().text,
      grid: { stroke: () => readThemeColors().grid, width: 1 },
      ticks: { show: false },
    };
    const font = '12px system-ui, sans-serif';
    const plot = new UPlot(
      {
        width: containerElement.clientWidth,
        height: HEIGHT,
        legend: { show: false },
        ...(usesUtc() && { tzDate: (seconds) => UPlot.tzDate(new Date(1000 * seconds), 'Etc/UTC') }),
        padding: [8, 18, 0, 0],
        scales: {
          // Set the range of the time axis, because uPlot would choose a range of years for a single point.
          x: {
            range: (_plot, first, last) =>
              times[0] === times.at(-1) ? [times[0]! - 1800, times[0]! + 1800] : [first, last],
          },
          y: { range: (_plot, _min, max) => [0, Math.max(max, 1) * 1.1] },
        },
        cursor: { y: false, drag: { x: false, y: false }, points: { size: 7 } },
        axes: [
          {
            ...sharedAxisStyle,
            font,
            size: 26,
            space: 70,
            values: (_plot, ticks) => ticks.map((tick) => formatAxisTime(1000 * tick)),
          },
          {
            ...sharedAxisStyle,
            font,
            size: 62,
            space: 40,
            values: (_plot, ticks) => ticks.map((tick) => formatBytes(tick).replace('.0 ', ' ')),
          },
        ],
        series: [
          {},
          {
            stroke: () => readThemeColors().line,
            fill: () =>
              asBars
                ? readThemeColors().line
                : `color-mix(in srgb, ${readThemeColors().line} 14%, transparent)`,
            width: asBars ? 0 : 2,
            points: { show: times.length === 1 && !asBars },
            ...(asBars && { paths: UPlot.paths.bars!({ size: [0.7, 12, 2] }) }),
          },
        ],
        hooks: {
          setCursor: [(self) => setHoveredIndex(self.cursor.idx ?? null)],
          draw: [
            (self) => {
              const { ctx, bbox } = self;
              ctx.fillStyle = readThemeColors().error;
              for (const time of failureTimesMs) {
                const x = self.valToPos(time / 1000, 'x', true);
                ctx.fillRect(
                  x - UPlot.pxRatio,
                  bbox.top + bbox.height - 8 * UPlot.pxRatio,
                  2 * UPlot.pxRatio,
                  8 * UPlot.pxRatio,
                );
              }
            },
          ],
        },
      },
      [[...times], [...values]],
      containerElement,
    );
    if (routePerPoint.length > 0) plot.over.style.cursor = 'pointer';
    plot.over.addEventListener('click', () => {
      const clickedRoute = routePerPoint[plot.cursor.idx ?? -1];
      if (clickedRoute !== undefined) navigate(clickedRoute);
    });
    const colorSchemeObserver = new MutationObserver(() => plot.redraw());
    colorSchemeObserver.observe(document.documentElement, { attributeFilter: ['data-mantine-color-scheme'] });
    const resizeObserver = new ResizeObserver(() =>
      plot.setSize({ width: containerElement.clientWidth, height: HEIGHT }),
    );
    resizeObserver.observe(containerElement);
    return () => {
      resizeObserver.disconnect();
      colorSchemeObserver.disconnect();
      plot.destroy();
    };
  }, [times, values, routePerPoint, failureTimesMs, asBars]);
  const hoveredTime = hoveredIndex === null ? undefined : times[hoveredIndex];
  return (
    <figure className="plot">
      <Text component="figcaption" size="sm">
        <Text span inherit fw={600}>
          {title}
        </Text>{' '}
        <Text span inherit c="dimmed">
          {hoveredTime === undefined
            ? summary
            : `${formatBytes(values[hoveredIndex!]!)} at ${formatTime(1000 * hoveredTime)}`}
        </Text>
        {failureTimesMs.length > 0 && (
          <Text span inherit c={TONE_COLORS.error} ml="md">
            ▎failures
          </Text>
        )}
      </Text>
      <div ref={containerRef} aria-hidden />
    </figure>
  );
}
