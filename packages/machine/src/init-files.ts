/**
 * What `quorate init` leaves on a machine until its member exists:
 *
 * ```
 * <data-dir>/founding/pledge    the cluster that this machine has promised to bootstrap
 *                     backup    the file of `--from`
 * ```
 */
import type { Disk, MemberId } from "@quorate/base";
import { clusterOf, type MemberOptions, type Reservation, reservationSchema } from "@quorate/member";
import {
  BootError,
  createMember,
  fromJsonValue,
  makeDurableDirectory,
  readCheckedJson,
  removeLeftovers,
  removeOwn,
  type RestorePorts,
  revisionGap,
  toJsonValue,
  unfinishedRestore,
  writeCheckedJson,
} from "@quorate/datadir";

const folderIn = ({ dataDir }: MemberOptions): string => `${dataDir}/founding`;
export const receivedBackup = (options: MemberOptions): string => `${folderIn(options)}/backup`;

export function storedReservation(options: MemberOptions, disk: Disk): Reservation | undefined {
  const json = readCheckedJson(disk, `${folderIn(options)}/pledge`);
  return json === undefined ? undefined : fromJsonValue(reservationSchema, json);
}

export async function storeReservation(options: MemberOptions, disk: Disk, reservation: Reservation): Promise<void> {
  await makeDurableDirectory(disk, options.dataDir, folderIn(options));
  await writeCheckedJson(disk, `${folderIn(options)}/pledge`, true, () => toJsonValue(reservation));
}

/** Removes the reservation before the member runs. Otherwise the loss of its files would bootstrap the cluster again. */
export async function forgetReservation(options: MemberOptions, disk: Disk): Promise<void> {
  if (disk.info(folderIn(options)) === undefined) return;
  removeOwn(disk, folderIn(options));
  await disk.syncDirectory(options.dataDir);
}

/** Tells whether a crash has interrupted `bootstrapDirectory`. A separate WAL directory may then have a log already. */
export const isHalfBootstrapped = (options: MemberOptions, disk: Disk): boolean =>
  storedReservation(options, disk)?.isDecided === true &&
  disk.info(`${options.dataDir}/${unfinishedRestore}`) !== undefined;

/**
 * Writes the files of this machine's member into an empty or half bootstrapped directory.
 *
 * @throws BootError if the directory has other files of a member. They stay as they are.
 */
export async function bootstrapDirectory(
  options: MemberOptions,
  ports: RestorePorts,
  reservation: Reservation,
  memberId: MemberId,
): Promise<void> {
  const { dataDir, walDir, walSegmentBytes } = options;
  const cluster = clusterOf(reservation);
  const backup = reservation.backup && {
    backupPath: receivedBackup(options),
    // The command has checked the file, and this machine has checked its copy.
    skipChecksum: true,
    bumpRevision: reservation.backup.bump,
    // The command takes the fixed gap only if it cannot use its clock.
    isByClock: reservation.backup.bump !== revisionGap,
    dropsSpaceAlarms: true,
  };
  const target = { dataDir, walDir, cluster, memberId, ...(walSegmentBytes && { walSegmentBytes }) };
  const found = removeLeftovers(ports.disk, target);
  if (found !== undefined) {
    throw new BootError(
      `quorate init has taken this machine for empty, but ${found} may hold data; nothing was removed; ` +
        "to bootstrap the new cluster here, move it out of the member's directories, and start again",
    );
  }
  await createMember(target, backup, ports);
}
