/**
 * Implements `File` (`env.ts`) with an open file of the operating system.
 *
 * The descriptor is closed once, after the last call in flight. Otherwise a call could reach another file that got the
 * same number. Calls run on the thread pool, except small reads of data in the page cache, which cost less than a
 * thread.
 */
import * as fs from "node:fs"
import { DiskError, type File, type ShrinkableFile } from "../env.js"
import { DirectMemory } from "./direct-writes.js"
import { cachedReadBytesMax, type Native } from "./native.js"
import { beginWriteBack } from "./write-back.js"

/** Largest number of buffers per system call (IOV_MAX of Linux). */
const buffersPerWriteMax = 1024

export function diskError(error: unknown, operation: string, path: string): DiskError {
  if (error instanceof DiskError) return error
  const code = (error as { code?: unknown } | undefined)?.code
  return new DiskError(typeof code === "string" ? code : "EIO", operation, path, error)
}

/**
 * node:fs throws errors of arguments, such as a negative position, immediately. They are defects and are reported as
 * EINVAL.
 */
export function call<T>(
  operation: string,
  path: string,
  run: (done: (error: unknown, value: T) => void) => void,
  /** It is released when the call has ended. */
  held?: NodeFile,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const done = (error: unknown, value?: T): void => {
      held?.release()
      if (error) reject(diskError(error, operation, path))
      else resolve(value as T)
    }
    try {
      run(done)
    } catch (error) {
      done(new DiskError("EINVAL", operation, path, error))
    }
  })
}

function writeAll(
  fd: number,
  buffers: readonly Uint8Array[],
  position: number,
  done: (error: unknown, value: undefined) => void,
): void {
  let index = 0
  let within = 0
  let at = position
  const after = (error: unknown, count: number): void => {
    if (error || count === 0) done(error ?? { code: "EIO" }, undefined)
    else next(count)
  }
  const next = (written: number): void => {
    at += written
    within += written
    while (index < buffers.length && within >= buffers[index]!.length) within -= buffers[index++]!.length
    if (index === buffers.length) {
      done(undefined, undefined)
      return
    }
    const first = within === 0 ? buffers[index]! : buffers[index]!.subarray(within)
    if (index === buffers.length - 1) fs.write(fd, first, 0, first.length, at, after)
    else fs.writev(fd, [first, ...buffers.slice(index + 1, index + buffersPerWriteMax)], at, after)
  }
  next(0)
}

export class NodeFile implements File, ShrinkableFile {
  #users = 0
  #closing: ((error?: DiskError) => void) | undefined
  #closed = false

  constructor(
    readonly path: string,
    readonly fd: number,
    private readonly native?: Native,
    /** "read once": closing it does not wait for the disk. "direct": see `direct-writes.ts`. */
    private readonly use?: "read once" | "direct",
  ) {}

  /** Keeps the descriptor open until `release`. Returns false if it is closed. */
  hold(): boolean {
    if (this.#closed) return false
    this.#users += 1
    return true
  }

  release(): void {
    this.#users -= 1
    if (this.#users === 0 && this.#closing !== undefined) this.#close()
  }

  #use<T>(operation: string, run: (done: (error: unknown, value: T) => void) => void): Promise<T> {
    if (!this.hold()) return Promise.reject(new DiskError("EBADF", operation, this.path))
    return call<T>(operation, this.path, run, this)
  }

  read(target: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    const wanted = Math.min(length, target.length - offset)
    let got = 0
    if (this.native !== undefined && wanted > 0 && wanted <= cachedReadBytesMax && !this.#closed) {
      got = Math.max(0, this.native.readCached(this.fd, target, offset, wanted, position))
      if (got === wanted) return Promise.resolve(got)
    }
    return this.#use("read", (done) => {
      const next = () =>
        fs.read(this.fd, target, offset + got, wanted - got, position + got, (error, count) => {
          got += count ?? 0
          if (error || count === 0 || got === wanted) done(error, got)
          else next()
        })
      if (wanted === 0) done(undefined, 0)
      else next()
    })
  }

  write(buffers: readonly Uint8Array[], position: number): Promise<void> {
    return this.#use("write", (done) => writeAll(this.fd, buffers, position, done))
  }

  writeAndSync(buffers: readonly Uint8Array[], position: number): Promise<void> {
    if (this.use !== "direct") return this.write(buffers, position).then(() => this.sync())
    return this.#use("write", (done) => {
      const memory = DirectMemory.take()
      writeAll(this.fd, [memory.copyOf(buffers)], position, (error) => {
        memory.give()
        done(error, undefined)
      })
    })
  }

  sync(): Promise<void> {
    return this.#use("sync", (done) => fs.fdatasync(this.fd, (error) => done(error, undefined)))
  }

  beginWriteBack(): void {
    if (this.native !== undefined) beginWriteBack(this.native, this)
  }

  truncate(size: number): Promise<void> {
    return this.#use("truncate", (done) => fs.ftruncate(this.fd, size, (error) => done(error, undefined)))
  }

  size(): Promise<number> {
    return this.#use("stat", (done) => fs.fstat(this.fd, (error, stat) => done(error, error ? 0 : stat.size)))
  }

  isOnlyReference(): Promise<boolean> {
    return this.#use("stat", (done) =>
      fs.fstat(this.fd, (error, stat) =>
        done(error, !error && stat.nlink === 0 && this.native?.isOpenOnce(this.fd) === true),
      ),
    )
  }

  close(): Promise<void> {
    if (this.#closed) return Promise.reject(new DiskError("EBADF", "close", this.path))
    this.#closed = true
    return new Promise((resolve, reject) => {
      this.#closing = (error) => (error === undefined ? resolve() : reject(error))
      if (this.#users === 0) this.#close()
    })
  }

  #close(): void {
    const closing = this.#closing!
    if (this.use === "read once") {
      try {
        fs.closeSync(this.fd)
        closing()
      } catch (error) {
        closing(diskError(error, "close", this.path))
      }
      return
    }
    fs.close(this.fd, (error) => closing(error ? diskError(error, "close", this.path) : undefined))
  }
}
