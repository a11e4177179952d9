/** Implements a `File` that can be closed for a moment and opened at another path. Its calls wait meanwhile. */
import { DiskError, type File } from "../env.js"
import { type Deferred, deferred } from "../waiting.js"

export class MovableFile implements File {
  readonly path: string
  readonly #calls = new Set<Promise<unknown>>()
  /** Rejected: the file could not be opened again. */
  #file: Promise<File>
  #suspension: Deferred | undefined
  #isClosed = false

  constructor(
    file: File,
    /** Where the file is now. */
    public place: string,
    private readonly owner: { open(path: string): Promise<File>; close(file: MovableFile): Promise<void> },
  ) {
    this.path = file.path
    this.#file = Promise.resolve(file)
  }

  /** Closes the descriptor after the calls in flight. */
  async suspend(): Promise<void> {
    const former = this.#file
    this.#suspension = deferred()
    this.#file = this.#suspension.promise.then(() => this.owner.open(this.place))
    await Promise.allSettled(this.#calls)
    await (await former).close()
  }

  async resume(): Promise<void> {
    this.#suspension?.resolve()
    await this.#file
  }

  #use<T>(operation: string, run: (file: File) => Promise<T>): Promise<T> {
    if (this.#isClosed) return Promise.reject(new DiskError("EBADF", operation, this.path))
    const call = this.#file.then(run)
    this.#calls.add(call)
    return call.finally(() => this.#calls.delete(call))
  }

  read(target: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    return this.#use("read", (file) => file.read(target, offset, length, position))
  }

  write(buffers: readonly Uint8Array[], position: number): Promise<void> {
    return this.#use("write", (file) => file.write(buffers, position))
  }

  writeAndSync(buffers: readonly Uint8Array[], position: number): Promise<void> {
    return this.#use("write", (file) => file.writeAndSync(buffers, position))
  }

  sync(): Promise<void> {
    return this.#use("sync", (file) => file.sync())
  }

  truncate(size: number): Promise<void> {
    return this.#use("truncate", (file) => file.truncate(size))
  }

  size(): Promise<number> {
    return this.#use("stat", (file) => file.size())
  }

  async close(): Promise<void> {
    if (this.#isClosed) throw new DiskError("EBADF", "close", this.path)
    this.#isClosed = true
    await Promise.allSettled(this.#calls)
    await this.owner.close(this)
  }
}
