/**
 * Provides system calls that Node does not have, such as sendfile, preadv2, fallocate, syncfs and file locks.
 *
 * They are called through the optional foreign-function package of the platform. Without it, everything works but is
 * slower: callers check for it and have an alternative.
 */
import { openSync } from "node:fs"
import { release } from "node:os"
import { unbundledRequire } from "../../base/optional-packages.js"

interface ForeignFunction {
  (...values: unknown[]): unknown
  async(...values: unknown[]): void
}

interface Koffi {
  address(memory: ArrayBuffer): bigint
  load(library: string | null): { func(signature: string): ForeignFunction }
  errno(): number
}

export interface Native {
  /**
   * Sends bytes of the file at `position` to the socket without waiting for the socket. Returns the number of bytes, or
   * the negative error number.
   */
  sendfile(socketFd: number, fileFd: number, position: number, count: number): number
  /**
   * Sends bytes in one packet with those of the next call. Without that call, the kernel delays them for about 200 ms.
   * The result is that of `sendfile`.
   */
  sendPrefix(socketFd: number, bytes: Uint8Array): number
  /**
   * Reads at most `cachedReadBytesMax` bytes without waiting for the disk. Returns fewer than `length` bytes or -EAGAIN
   * if some are not in the page cache, or another negative error number.
   */
  readCached(fd: number, target: Uint8Array, offset: number, length: number, position: number): number
  /**
   * Reads bytes of the file into the page cache on a thread, without copying them. `done` is also called after an
   * error, which the next read reports.
   */
  load(fd: number, position: number, count: number, done: () => void): void
  /** Asks for blocks for the first `bytes` of the file. The size and the blocks of the file show the result. */
  fallocate(fd: number, bytes: number): Promise<void>
  /** Passes the dirty pages of the file to the disk. It does not wait for them, and leaves errors to the next sync. */
  beginWriteBack(fd: number): Promise<void>
  /** Selects Reno, the congestion control that every kernel has. If the system forbids this, nothing changes. */
  useReno(socketFd: number): void
  /**
   * Undefined if write-back errors would not be reported (Linux before 5.8). `done` is called with false after a
   * failure.
   */
  readonly syncfs: ((fd: number, done: (ok: boolean) => void) => void) | undefined
  /**
   * Locks the whole file for this open file description. Conflicts with all other such locks and with fcntl locks.
   * Returns false if another process has a lock.
   */
  lockFile(fd: number): boolean
  /** Whether no process has opened or mapped the file a second time. False also if the system does not tell. */
  isOpenOnce(fd: number): boolean
  readonly pageBytes: number
}

export const errorNumbers = { EINTR: 4, EAGAIN: 11, EACCES: 13, EINVAL: 22, EOVERFLOW: 75, ENOSYS: 38 } as const

/** Copying more from the page cache takes longer than using a thread. */
export const cachedReadBytesMax = 16 * 1024

/** MSG_MORE of send. */
const moreFollows = 0x8000
/** F_OFD_SETLK, F_WRLCK and SEEK_SET of Linux. */
const setOpenFileLock = 37
const writeLock = 1
const flockBytes = 32
/** F_SETLEASE, F_UNLCK, F_SETSIG and SIGURG. */
const setLease = 1024
const noLock = 2
const setSignal = 10
const ignoredSignal = 23
/** RWF_NOWAIT of preadv2. */
const withoutWaiting = 8
/** SYNC_FILE_RANGE_WRITE. */
const onlyBegin = 2
/** POSIX_FADV_SEQUENTIAL. */
const sequentialAdvice = 2
/** IPPROTO_TCP and TCP_CONGESTION. */
const tcpLevel = 6
const congestionOption = 13

/** The offset argument of `sendfile`. With its own buffer, a garbage collection does not move it. */
const newOffset = (): BigInt64Array => new BigInt64Array(new ArrayBuffer(8))

let loaded: { readonly native: Native | undefined } | undefined

/** Undefined if this is not 64-bit Linux or the package is not installed. */
export function loadNative(): Native | undefined {
  loaded ??= { native: declareFunctions() }
  return loaded.native
}

function declareFunctions(): Native | undefined {
  if (process.platform !== "linux" || (process.arch !== "x64" && process.arch !== "arm64")) return undefined
  try {
    const koffi = unbundledRequire()(`@koromix/koffi-linux-${process.arch}`) as Koffi
    const libc = koffi.load(null)
    const sendfile = libc.func("int64_t sendfile(int out, int in, void *offset, size_t count)")
    const fadvise = libc.func("int posix_fadvise(int fd, int64_t offset, int64_t length, int advice)")
    const fcntl = libc.func("int fcntl(int fd, int command, ...)")
    const syncfs = libc.func("int syncfs(int fd)")
    const fallocate = libc.func("int fallocate(int fd, int mode, int64_t offset, int64_t length)")
    const syncRange = libc.func("int sync_file_range(int fd, int64_t offset, int64_t length, uint32_t flags)")
    const send = libc.func("int64_t send(int fd, void *bytes, size_t count, int flags)")
    const preadv2 = libc.func("int64_t preadv2(int fd, uintptr_t vector, int count, int64_t offset, int flags)")
    const setsockopt = libc.func("int setsockopt(int fd, int level, int option, void *value, uint32_t length)")
    const reno = Buffer.from("reno")
    const offset = newOffset()
    return {
      load: loadWith(sendfile, fadvise),
      fallocate: (fd, bytes) => new Promise((resolve) => fallocate.async(fd, 0, 0, bytes, () => resolve())),
      beginWriteBack: (fd) => new Promise((resolve) => syncRange.async(fd, 0, 0, onlyBegin, () => resolve())),
      useReno: (fd) => void setsockopt(fd, tcpLevel, congestionOption, reno, reno.length),
      sendfile(socketFd, fileFd, position, count) {
        offset[0] = BigInt(position)
        return countOrError(koffi, sendfile(socketFd, fileFd, offset, count))
      },
      sendPrefix: (socketFd, bytes) => countOrError(koffi, send(socketFd, bytes, bytes.length, moreFollows)),
      readCached: readCachedWith(koffi, preadv2),
      syncfs: syncfsReportsErrors(release())
        ? (fd, done) => syncfs.async(fd, (error: unknown, result: unknown) => done(error === null && result === 0))
        : undefined,
      isOpenOnce: (fd) => getsLease(fcntl, fd),
      pageBytes: Number(libc.func("int getpagesize()")()),
      lockFile(fd) {
        const flock = Buffer.alloc(flockBytes)
        flock.writeInt16LE(writeLock, 0)
        const result = Number(fcntl(fd, setOpenFileLock, "void *", flock))
        if (result === 0) return true
        const errno = koffi.errno()
        if (errno === errorNumbers.EAGAIN || errno === errorNumbers.EACCES) return false
        throw new Error(`fcntl F_OFD_SETLK: error ${errno}`)
      },
    }
  } catch {
    return undefined
  }
}

/**
 * Takes a write lease and returns it at once. Linux grants it only to the sole user of a file. An open in between
 * sends a signal, and the default one would end this process.
 */
function getsLease(fcntl: ForeignFunction, fd: number): boolean {
  const set = (command: number, value: number): boolean => Number(fcntl(fd, command, "int", value)) === 0
  return set(setSignal, ignoredSignal) && set(setLease, writeLock) && set(setLease, noLock)
}

const countOrError = (koffi: Koffi, result: unknown): number => (Number(result) < 0 ? -koffi.errno() : Number(result))

/** Reads into memory with a fixed address. The copy costs less than koffi's conversion of a `struct iovec`. */
function readCachedWith(koffi: Koffi, preadv2: ForeignFunction): Native["readCached"] {
  const memory = new ArrayBuffer(cachedReadBytesMax)
  const vector = new DataView(new ArrayBuffer(16))
  const [baseAt, lengthAt] = [0, 8]
  vector.setBigUint64(baseAt, koffi.address(memory), true)
  const vectorAddress = koffi.address(vector.buffer)
  return (fd, target, offset, length, position) => {
    vector.setUint32(lengthAt, Math.min(length >>> 0, cachedReadBytesMax), true)
    const count = countOrError(koffi, preadv2(fd, vectorAddress, 1, position, withoutWaiting))
    if (count > 0) target.set(new Uint8Array(memory, 0, count), offset)
    return count
  }
}

/** Loads at the same time. Each occupies a thread that writes need too. koffi throws an error above 256 calls. */
const loadsMax = 4

/** Uses `sendfile` to /dev/null. Unlike `readahead(2)`, it waits for the bytes, and uses large pages. */
function loadWith(sendfile: ForeignFunction, fadvise: ForeignFunction): Native["load"] {
  const nowhere = openSync("/dev/null", "w")
  // The kernel writes to an offset, and koffi does not protect the arguments of a call from garbage collection.
  const freeOffsets = Array.from({ length: loadsMax }, newOffset)
  /** At most one for each connection. */
  const waiting: (() => void)[] = []
  const load: Native["load"] = (fd, position, count, done) => {
    const offset = freeOffsets.pop()
    if (offset === undefined) {
      waiting.push(() => load(fd, position, count, done))
      return
    }
    offset[0] = BigInt(position)
    // Doubles the kernel's read-ahead for this file. Fewer and larger reads of the disk need less CPU.
    fadvise(fd, 0, 0, sequentialAdvice)
    sendfile.async(nowhere, fd, offset, count, () => {
      freeOffsets.push(offset)
      waiting.shift()?.()
      done()
    })
  }
  return load
}

/** syncfs reports write-back errors since Linux 5.8. */
export function syncfsReportsErrors(kernelRelease: string): boolean {
  const [major = 0, minor = 0] = kernelRelease.split(".").map((part) => Number.parseInt(part, 10))
  return major > 5 || (major === 5 && minor >= 8)
}

/** Types of statfs(2): ext2 to ext4, XFS, Btrfs, F2FS, bcachefs, tmpfs. */
const reportingFileSystems = new Set([0xef53, 0x58465342, 0x9123683e, 0xf2f52010, 0xca451a4e, 0x01021994])

/**
 * Whether syncfs reports failed writes on this type of file system. Overlayfs, which containers without a volume use,
 * never does, because it does not receive the errors of the file system below it. For all types that are not listed,
 * this is not known.
 */
export const reportsErrorsBySyncfs = (fileSystemType: number): boolean => reportingFileSystems.has(fileSystemType >>> 0)
