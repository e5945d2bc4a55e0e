import { type components } from '@etcd-kloset/client';
import { useElementSize } from '@mantine/hooks';
import { type KeyboardEvent, type MouseEvent, useState } from 'react';
import { type Snapshot } from '../cluster/cluster-queries.ts';
import { type PointChoice, NEWEST_WRITE } from '../snapshot/restore-point.ts';
import { formatCount, formatCountWithNoun, formatDuration } from '../ui/format.ts';
import { PROOFS } from '../ui/proof-status.tsx';
import { TONE_COLORS } from '../ui/status.tsx';
import { getZoneOffsetMinutes, formatZone, formatTime, formatAxisTime } from '../ui/time.ts';
import { choosePointAtTime } from './choose-point.ts';
import { createTimeScale, chooseTicks } from './time-scale.ts';

type Timeline = components['schemas']['Timeline'];

interface TimelineChartProps {
  readonly timeline: Timeline;
  readonly snapshots: readonly Snapshot[];
  readonly selectedTime: string | undefined;
  readonly onSelect: (choice: PointChoice) => void;
}

/** The top and the height of each lane, in pixels. A lane's label is just above it. */
const LANES = { writes: [18, 34], deletions: [74, 40], points: [138, 12] } as const;
const HEIGHT = 174;
/** The height of the two activity lanes. They are cut off when there is nothing to show in them. */
const ACTIVITY_HEIGHT = 120;
/**
 * A click this close to a snapshot or to a mass deletion selects the snapshot or the deletion, not the time under the
 * pointer.
 */
const SNAP_PIXELS = 6;
const KEYBOARD_STEPS = 100;

/** Draws write activity, deletions and restore points over time. A click or an arrow key selects a restore point. */
export function TimelineChart({ timeline, snapshots, selectedTime, onSelect }: TimelineChartProps) {
  const { ref, width } = useElementSize<HTMLDivElement>();
  const [hoverX, setHoverX] = useState<number>();
  const {
    activity: activityBuckets,
    bucketSeconds,
    ranges: restorableRanges,
    gaps,
    rollbacks,
    massDeletions,
  } = timeline;
  const [startTime, endTime] = [Date.parse(timeline.since), Date.parse(timeline.until)];
  const scale = createTimeScale(startTime, endTime, Math.max(width, 1));
  const visibleSnapshots = snapshots.filter(({ time }) => Date.parse(time) >= startTime);
  const selectedMs = selectedTime === undefined ? endTime : Date.parse(selectedTime);
  const hasActivity = activityBuckets.length > 0;
  const hiddenTopPixels = hasActivity ? 0 : ACTIVITY_HEIGHT;
  const lanes = hasActivity ? Object.values(LANES) : [LANES.points];
  const chartTop = lanes[0]![0];
  const selectTime = (time: number, isForward?: boolean): void =>
    onSelect(
      time >= endTime
        ? NEWEST_WRITE
        : choosePointAtTime(Math.round(time / 1000) * 1000, restorableRanges, snapshots, isForward),
    );
  const onClick = (event: MouseEvent): void => {
    const { left, top } = event.currentTarget.getBoundingClientRect();
    const clickX = event.clientX - left;
    const getDistanceFromClick = (time: string): number => Math.abs(scale.toX(time) - clickX);
    const nearbyMassDeletion = massDeletions.find(
      ({ since: time }) => getDistanceFromClick(time) <= SNAP_PIXELS,
    );
    const [nearestSnapshot] = visibleSnapshots.toSorted(
      (a, b) => getDistanceFromClick(a.time) - getDistanceFromClick(b.time),
    );
    const isClickOnRestorePointLane =
      event.clientY - top + hiddenTopPixels > LANES.points[0] - 2 * SNAP_PIXELS;
    if (
      isClickOnRestorePointLane &&
      nearestSnapshot !== undefined &&
      getDistanceFromClick(nearestSnapshot.time) <= SNAP_PIXELS
    )
      onSelect({ snapshot: nearestSnapshot.id });
    else if (nearbyMassDeletion !== undefined)
      onSelect({ snapshot: 'latest', revision: nearbyMassDeletion.revisionBefore });
    else selectTime(scale.toTime(clickX));
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const stepsToMove = { ArrowLeft: -1, ArrowRight: 1, Home: -KEYBOARD_STEPS, End: Infinity }[event.key];
    if (stepsToMove === undefined) return;
    event.preventDefault();
    selectTime(
      Math.max(startTime, selectedMs + (stepsToMove * (endTime - startTime)) / KEYBOARD_STEPS),
      stepsToMove > 0,
    );
  };
  const toSpanRectangle = (from: string, to: string) => ({
    x: scale.toX(from),
    width: Math.max(1, scale.toX(to) - scale.toX(from)),
    y: LANES.points[0],
    height: LANES.points[1],
  });
  const buildBarsPath = (
    lane: 'writes' | 'deletions',
    getBucketCount: (bucket: Timeline['activity'][number]) => number,
    peak: number,
  ): string => {
    const [top, height] = LANES[lane];
    const barWidth = Math.max(2, (width * bucketSeconds * 1000) / (endTime - startTime) - 1);
    return activityBuckets
      .filter((bucket) => getBucketCount(bucket) > 0)
      .map(
        (bucket) =>
          `M${Math.min(scale.toX(bucket.time), width - barWidth)} ${top + height}v${-Math.max(1, (height * getBucketCount(bucket)) / peak)}h${barWidth}V${top + height}z`,
      )
      .join('');
  };
  const peakWrites = Math.max(0, ...activityBuckets.map(({ writes }) => writes));
  const peakDeletions = Math.max(0, ...activityBuckets.map(({ deletions }) => deletions));
  const bucketDurationText = bucketSeconds === 60 ? 'minute' : formatDuration(bucketSeconds);
  const formatLaneLabel = (name: string, peak: number): string =>
    `${name} per ${bucketDurationText} (peak ${formatCount(peak)})`;
  const hoverTime = hoverX === undefined ? undefined : scale.toTime(hoverX);
  const hoveredActivityBucket = activityBuckets.find(
    ({ time }) =>
      hoverTime !== undefined &&
      hoverTime >= Date.parse(time) &&
      hoverTime < Date.parse(time) + bucketSeconds * 1000,
  );
  return (
    <div>
      <div
        ref={ref}
        className="timeline"
        role="slider"
        tabIndex={0}
        aria-label="Restore point on the timeline"
        aria-valuemin={startTime}
        aria-valuemax={endTime}
        aria-valuenow={Math.min(endTime, Math.max(startTime, selectedMs))}
        aria-valuetext={formatTime(selectedMs)}
        onClick={onClick}
        onKeyDown={onKeyDown}
        onPointerMove={(event) => setHoverX(event.clientX - event.currentTarget.getBoundingClientRect().left)}
        onPointerLeave={() => setHoverX(undefined)}
      >
        <svg width="100%" height={HEIGHT - hiddenTopPixels} aria-hidden>
          <g transform={`translate(0 ${-hiddenTopPixels})`}>
            {chooseTicks(startTime, endTime, Math.max(2, width / 90), getZoneOffsetMinutes(endTime)).map(
              (tick) => (
                <g key={tick}>
                  <path className="grid" d={`M${scale.toX(tick)} ${chartTop}V${HEIGHT - 18}`} />
                  <text
                    x={Math.min(width - 18, Math.max(18, scale.toX(tick)))}
                    y={HEIGHT - 4}
                    textAnchor="middle"
                  >
                    {formatAxisTime(tick)}
                  </text>
                </g>
              ),
            )}
            {lanes.map(([top, height]) => (
              <rect key={top} className="lane" y={top} width="100%" height={height} />
            ))}
            <path className="writes" d={buildBarsPath('writes', ({ writes }) => writes, peakWrites)} />
            <path
              className="routine"
              d={buildBarsPath('deletions', ({ deletions }) => deletions, peakDeletions)}
            />
            <path
              className="deletions"
              d={buildBarsPath(
                'deletions',
                ({ deletions, routineDeletions }) => deletions - routineDeletions,
                peakDeletions,
              )}
            />
            {restorableRanges.map(({ begins, ends, verifiedUntil }, index) => (
              <g key={index}>
                <rect className="covered" {...toSpanRectangle(begins, ends)} />
                {verifiedUntil !== undefined && (
                  <rect className="verified" {...toSpanRectangle(begins, verifiedUntil)} />
                )}
              </g>
            ))}
            {gaps.map(({ begins, ends }) => (
              <rect key={begins} className="gap" {...toSpanRectangle(begins, ends)} />
            ))}
            {visibleSnapshots.map(({ id, store, time, proof }) => (
              <circle
                key={id + store}
                className="snapshot"
                cx={scale.toX(time)}
                cy={LANES.points[0] + 6}
                r={4}
                fill={TONE_COLORS[PROOFS[proof].tone]}
              />
            ))}
            {rollbacks.map(({ time }) => (
              <path key={time} className="rollback" d={`M${scale.toX(time)} ${chartTop}V${HEIGHT - 18}`} />
            ))}
            {massDeletions.map(({ since: time }) => (
              <path
                key={time}
                className="deletions"
                data-mass-deletion
                d={`M${scale.toX(time) - 5} ${LANES.deletions[0] - 9}h10l-5 8z`}
              />
            ))}
            {hasActivity && (
              <>
                <text y={LANES.writes[0] - 5}>{formatLaneLabel('Writes', peakWrites)}</text>
                <text y={LANES.deletions[0] - 5}>{formatLaneLabel('Deletions', peakDeletions)}</text>
              </>
            )}
            <text y={LANES.points[0] - 6}>Restore points</text>
            {hoverX !== undefined && (
              <path className="hover" d={`M${hoverX} ${hiddenTopPixels}V${HEIGHT - 18}`} />
            )}
            {selectedMs >= startTime && (
              <path className="cursor" d={`M${scale.toX(selectedMs)} ${chartTop - 4}V${HEIGHT - 18}`} />
            )}
          </g>
        </svg>
      </div>
      <div className="legend">
        {[...LEGEND, ...(hasActivity ? ACTIVITY_LEGEND : [])].map(([name, label]) => (
          <span key={name}>
            <i className={name} /> {label}
          </span>
        ))}
        <span className="readout">
          {hoverTime === undefined
            ? `Click to select a restore point. Times are in ${formatZone()}.`
            : `${formatTime(hoverTime)}${hoveredActivityBucket === undefined ? '' : `: ${formatCountWithNoun(hoveredActivityBucket.writes, 'write')}, ${formatCountWithNoun(hoveredActivityBucket.deletions, 'deletion')}`}`}
        </span>
      </div>
    </div>
  );
}

const LEGEND = [
  ['snapshot', 'Snapshot'],
  ['verified', 'Verified'],
  ['covered', 'Not verified yet'],
  ['gap', 'Gap'],
  ['rollback', 'Rollback'],
] as const;

const ACTIVITY_LEGEND = [
  ['routine', 'Routine deletions'],
  ['deletions', 'Other deletions'],
] as const;
