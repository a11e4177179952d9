/** Opens an open file once more, for writes that include their sync (O_DSYNC). */
import { closeSync, constants, openSync, statfs } from "node:fs"

/** Types of statfs(2): ext2 to ext4, XFS. They open and close a second descriptor without waiting for the disk. */
const fileSystems = new Set([0xef53, 0x58465342])

/** It stays valid if the file is renamed. */
const pathOf = (fd: number): string => `/proc/self/fd/${fd}`

/** Whether the system and the file system of this file are suitable. Never rejects. */
export function isReopenable(fd: number): Promise<boolean> {
  if (process.platform !== "linux") return Promise.resolve(false)
  return new Promise((resolve) =>
    statfs(pathOf(fd), (error, stat) => resolve(error === null && fileSystems.has(stat.type >>> 0))),
  )
}

/** The limit of open files does not count the kept descriptors, so there are few of them, for a short time. */
export const keptDescriptorsMax = 8
const keptMsMax = 100

/** Those that have a descriptor which is not in use. */
const keeping: SyncedDescriptor[] = []
let closingIsComing = false

function closeAllKept(): void {
  closingIsComing = false
  while (keeping.length > 0) keeping[0]!.closeKept()
}

/** The second descriptor of one file. It stays open between writes that follow each other quickly. */
export class SyncedDescriptor {
  #kept: number | undefined

  constructor(private readonly firstFd: number) {}

  /** Returns a descriptor for one write. Undefined: there is no free descriptor. */
  take(): number | undefined {
    try {
      return this.#takeKept() ?? openSync(pathOf(this.firstFd), constants.O_WRONLY | constants.O_DSYNC)
    } catch {
      return undefined
    }
  }

  /** The write has ended. */
  give(fd: number, mayKeep: boolean): void {
    if (!mayKeep || this.#kept !== undefined || keeping.length === keptDescriptorsMax) {
      closeSync(fd)
      return
    }
    this.#kept = fd
    keeping.push(this)
    if (!closingIsComing) setTimeout(closeAllKept, keptMsMax).unref()
    closingIsComing = true
  }

  closeKept(): void {
    const fd = this.#takeKept()
    if (fd !== undefined) closeSync(fd)
  }

  #takeKept(): number | undefined {
    const fd = this.#kept
    if (fd !== undefined) keeping.splice(keeping.indexOf(this), 1)
    this.#kept = undefined
    return fd
  }
}
