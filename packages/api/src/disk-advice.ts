/** What an operator does about a disk. The log, the status and both doctors use the same words. */

export const hungDiskAdvice =
  "Check the disk and the connection to it, for example with dmesg. The member continues by itself when the disk answers.";

/** Old files of the log look like logs that can be deleted, but they hold acknowledged writes. */
export const fullDiskAdvice =
  "Enlarge the disk, or delete other files on it. Delete nothing in the folder member or in --wal-dir, because those files hold the data.";
