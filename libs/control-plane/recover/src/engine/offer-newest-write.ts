/* The choice of a restore point where no diagnosis is made: in a rehearsal, and for a distribution with its own restore command. */
import { chooseRestorePoint } from './choose-source.ts';
import {
  findNewestWriteOffer,
  isRestorePointNamed,
  openNewestWrite,
  type OpenedPoint,
} from './restore-point.ts';
import { type Session } from './session.ts';

/** In a terminal and without a named restore point, asks whether to restore the newest stored write instead of `latest`. */
export async function offerNewestWrite(session: Session, latest: OpenedPoint): Promise<OpenedPoint> {
  const { options, ask, report } = session;
  if (ask === undefined || options.yes === true || isRestorePointNamed(session)) return latest;
  const newestWrite = await findNewestWriteOffer(session, latest.snapshot);
  const chosen = await chooseRestorePoint(latest.snapshot.summary, {
    newestWrite,
    ask,
    explain: report.explain,
  });
  return chosen === 'newest write' ? openNewestWrite(session, latest) : latest;
}
