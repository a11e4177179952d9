/**
 * Detects locks of other programs and of earlier versions on a file.
 *
 * It reads them from `/proc`, because Node has no system calls for this. Without `/proc`, no locks are found.
 */
import * as fs from "node:fs"

/**
 * Whether another process has an fcntl lock on this file. JVMs use these locks, and Ottla does if the foreign-function
 * package is installed.
 */
export function isLockedByFcntl(fd: number): boolean {
  if (process.platform !== "linux") return false
  const { dev, ino } = fs.fstatSync(fd, { bigint: true })
  const major = ((dev >> 8n) & 0xfffn) | ((dev >> 32n) & ~0xfffn)
  const minor = (dev & 0xffn) | ((dev >> 12n) & ~0xffn)
  const file = `${hex(major)}:${hex(minor)}:${ino}`
  // Format: "1: OFDLCK ADVISORY WRITE -1 fe:00:1234 0 EOF"
  return readLines("/proc/locks").some((line) => /\b(OFDLCK|POSIX)\b/.test(line) && line.split(/\s+/).includes(file))
}

const hex = (value: bigint): string => value.toString(16).padStart(2, "0")

function readLines(path: string): string[] {
  try {
    return fs.readFileSync(path, "latin1").split("\n")
  } catch {
    return []
  }
}

/**
 * Whether the process that wrote its id into the lock file still has it open. Earlier versions without the package do
 * not lock the file.
 */
export function isHeldByLockFile(fd: number, holder: number | undefined): boolean {
  if (holder === undefined || holder === process.pid) return false
  const own = fs.fstatSync(fd, { bigint: true })
  try {
    return fs.readdirSync(`/proc/${holder}/fd`).some((name) => {
      const stat = fs.statSync(`/proc/${holder}/fd/${name}`, { bigint: true, throwIfNoEntry: false })
      return stat?.ino === own.ino && stat.dev === own.dev
    })
  } catch {
    return false
  }
}
