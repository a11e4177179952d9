/**
 * Defines the interfaces through which brokers, controllers and clients use the clock, timers, disk, network, random
 * numbers and the log.
 *
 * They get an implementation as a parameter: `env/node/` uses Node.js, `sim/` simulates everything. Only the command
 * line and the sockets of the HTTP API do not use these interfaces. The documentation of an asynchronous call says what
 * is true when it resolves. After a simulated crash, calls of that process never resolve or reject.
 */
import type { X509Certificate } from "node:crypto"
import type { Uuid } from "../base/ids.js"
import type { LoggerLevel } from "./log-levels.js"
import type { BufferPool } from "../base/buffer-pool.js"
import type { LongWork } from "./long-work.js"
import type { Objects } from "./objects.js"
import type { Resources } from "./resources.js"
import type { Tls, TlsMaterial } from "./tls.js"

export interface Env {
  readonly clock: Clock
  readonly timers: Timers
  /**
   * Schedules all work that can take more than a millisecond of this event loop.
   * @internal
   */
  readonly longWork: LongWork
  /**
   * The memory of requests, responses, cached records and compaction.
   * @internal
   */
  readonly buffers: BufferPool
  readonly disk: Disk
  readonly network: Network
  readonly random: Random
  readonly log: Logger
  /** Undefined in environments that run no broker. */
  readonly objects?: Objects
  /** Undefined in environments that run no broker, and where nothing is limited. */
  readonly resources?: Resources
  /**
   * What a reader may decode for one record: see `record-outline.ts`. Undefined in a user's program: no limit.
   * @internal
   */
  readonly recordBytesMax?: number
  /** Undefined in the simulator. */
  readonly tls?: Tls
  /** Undefined in the simulator. */
  readonly web?: Web
  /** Derives a key from a password outside the event loop. Undefined in the simulator. */
  readonly pbkdf2?: (
    password: string,
    salt: Uint8Array,
    iterations: number,
    bytes: number,
    hash: string,
  ) => Promise<Buffer>
  /**
   * Calls a synchronous function and ends it if it takes longer than `limitMs`. Then it returns false, and no `catch`
   * or `finally` of the function has run. A call starts a thread, so do much work in each. Undefined in the simulator.
   */
  readonly runWithin?: (limitMs: number, run: () => void) => boolean
  /**
   * Runs the pending callbacks of promises and ticks now, if the runtime can. What it throws is an uncaught exception
   * of the program, and must leave the present turn. Undefined in the simulator.
   */
  readonly runPromises?: () => void
  /** Only in a server with free cores. */
  readonly recordThreads?: RecordThreads | undefined
  /** Only in the simulator: a point at which other work may run. Undefined in production. */
  readonly interleave?: (site: string) => Promise<void>
  /**
   * Only in the simulator: whether to take a rare branch here, such as a smaller buffer or an early stop. Undefined in
   * production.
   */
  readonly buggify?: (site: string, chance?: number) => boolean
  /**
   * Only in the simulator: this turn of the event loop takes time in proportion to this number of metadata records.
   * Undefined in production, where it takes its real time.
   */
  readonly work?: (site: string, records: number) => void
}

export interface RecordRules {
  readonly needsKeys: boolean
  readonly timestampMin: number
  readonly timestampMax: number
}

export interface ThreadFindings {
  /** The largest one, if all records are valid. Undefined: the caller checks them itself. */
  readonly maxTimestamp: number | undefined
  /** The time that the thread has needed, for quotas. */
  readonly busyMs: number
}

/** Threads that decompress batches and check their records. They decide nothing. */
export interface RecordThreads {
  /** Whether `check` may be called now. If not, the caller's thread does the work. */
  takes(batch: Buffer): boolean
  check(batch: Buffer, rules: RecordRules): Promise<ThreadFindings>
}

export interface Clock {
  /**
   * Milliseconds since 1970. The clock can be changed in both directions. Use it for timestamps and retention, never
   * for durations.
   */
  wallMs(): number
  /** Milliseconds since an arbitrary start, with fractions. It never decreases. */
  monotonicMs(): number
}

export interface Timer {
  cancel(): void
}

export interface Timers {
  /**
   * Calls `run` once after at least `delayMs` of monotonic time. The environment decides whether the timer keeps the
   * process alive, unless `options` forbid it.
   */
  after(delayMs: number, run: () => void, options?: { readonly keepsAlive: false }): Timer
  /**
   * Calls `run` once after all available input has been handled (one turn of the event loop). This is cheap and needs
   * no timer.
   */
  soon(run: () => void): void
  /**
   * Announces that work of the user's program, such as a delayed job, is due after `inMs`. Only a clock that jumps has
   * this method: it stops at that time.
   */
  expectWork?(inMs: number): void
  /**
   * Announces that a handler of the user's program runs until `ended` settles, or until its `timeoutMs` is over. Only a
   * clock that jumps has this method: it waits for the handler, which may do real I/O. Listen to the result instead of
   * `ended`, so that the clock can tell whether the handler is the one that waits.
   */
  expectEnd?(ended: PromiseLike<unknown>, timeoutMs?: number, attempt?: number): Promise<void>
  /** Like `expectEnd`, for real I/O that recurs without work. The clock may jump as soon as it has ended. */
  expectPollEnd?(ended: PromiseLike<unknown>): Promise<void>
}

export interface Random {
  bytes(count: number): Buffer
  /** A uniformly distributed integer in [0, below). */
  int(below: number): number
  uuid(): Uuid
}

export type LogLevel = "debug" | "info" | "warn" | "error"

export interface Logger {
  /** Lower lines are dropped. It can be changed. Undefined: the logger takes all lines. */
  level?: LoggerLevel
  log(level: LogLevel, message: string, fields?: Readonly<Record<string, unknown>>): void
}

/** The system's name of the error: ENOSPC, EIO, ENOENT, EEXIST, EMFILE, ... */
export class DiskError extends Error {
  override name = "DiskError"
  constructor(
    readonly code: string,
    readonly operation: string,
    readonly path: string,
    cause?: unknown,
  ) {
    super(`${operation} ${path}: ${code}`, { cause })
  }
}

export interface FileStat {
  readonly size: number
  readonly isDirectory: boolean
  readonly modifiedMs: number
}

export const mediumBlockBytes = 4096
/** Largest size of one `readMedium`. */
export const mediumReadBytesMax = 64 * mediumBlockBytes

export interface OpenOptions {
  create?: boolean
  exclusive?: boolean
  readOnly?: boolean
  /** The file is used only for `writeAndSync`, with positions and sizes that are multiples of `mediumBlockBytes`. */
  syncedBlocks?: boolean
}

/**
 * Files by path. All errors are `DiskError`. After `write` the data is in the page cache, and after `sync` it is on the
 * disk. A name (create, rename, unlink) is on the disk after `syncDirectory` of its folder.
 */
export interface Disk {
  /** The disk of a test broker. A journal would only cost memory there, and delay the effect of a full disk. */
  readonly isInMemory?: boolean
  /**
   * `create`: create a missing file. `exclusive`: fail with EEXIST if the file exists. Default: open an existing file
   * for reading and writing.
   */
  open(path: string, options?: OpenOptions): Promise<File>
  /** Reads a whole file into memory. A file larger than `maxBytes` fails with EFBIG. Only for small files. */
  readFile(path: string, maxBytes: number): Promise<Buffer>
  /** Names in a folder, sorted. */
  list(path: string): Promise<string[]>
  stat(path: string): Promise<FileStat | undefined>
  /** Creates a folder and its missing parents. */
  makeDirectory(path: string): Promise<void>
  rename(from: string, to: string): Promise<void>
  unlink(path: string): Promise<void>
  /** Removes a folder with its contents. */
  removeDirectory(path: string): Promise<void>
  /**
   * When it resolves, names that were created, renamed or removed in this folder before the call survive a power
   * failure.
   */
  syncDirectory(path: string): Promise<void>
  /**
   * Opens the file system that contains `path`, to sync all of it at once. Undefined if the platform does not support
   * this, or if syncing the file system does not report failed writes (Linux before 5.8, overlayfs).
   */
  openFileSystem(path: string): Promise<FileSystem | undefined>
  /**
   * Reads up to `length` bytes at `position` from the disk instead of the page cache, and fewer at the end of the file.
   * Written data must be synced. Both numbers are multiples of `mediumBlockBytes`, and `length` is at most
   * `mediumReadBytesMax`. Undefined if the platform or the file system does not support this. The result may be a view
   * of `spare`, which has at least `length` bytes.
   */
  readMedium(path: string, position: number, length: number, spare?: Buffer): Promise<Buffer | undefined>
  /**
   * Takes the exclusive lock of a directory for this process. Fails with EWOULDBLOCK, which names the holder if it is
   * known.
   */
  lock(path: string): Promise<{ release(): Promise<void> }>
  freeBytes(path: string): Promise<{ free: number; total: number }>
  /**
   * Makes a file hold exactly so many bytes of the disk, and creates it if it is missing. Its content has no meaning.
   * After an error it may have grown by a part. Undefined: this disk needs no reserve.
   */
  allocate?(path: string, bytes: number): Promise<void>
  /**
   * Opens a file to free its space in steps after `unlink`. Undefined if the platform or the file system cannot do this
   * safely, or if its folder is a symbolic link.
   */
  openToShrink?(path: string): Promise<ShrinkableFile | undefined>
}

/**
 * A file that was sent to a socket may be shortened only to multiples of this size. The socket can still have its
 * pages, also after `close`. The system keeps pages in groups, and writes zeros into a group that the new end divides.
 */
export const shrinkUnitBytes = 4 << 20

export interface ShrinkableFile extends Pick<File, "size" | "truncate" | "close"> {
  /** True: the file has no name, and no process has another descriptor of it. False also if that is unknown. */
  isOnlyReference(): Promise<boolean>
}

export interface File {
  readonly path: string
  /**
   * The file of the environment that this one wraps. The network may send it without a copy. If that fails, it calls
   * `read` of this file.
   * @internal
   */
  readonly underlying?: File
  /**
   * Reads up to `length` bytes at `position` into `target`, starting at `offset`. Resolves with the number of bytes,
   * which is less than `length` only at the end of the file.
   */
  read(target: Uint8Array, offset: number, length: number, position: number): Promise<number>
  /**
   * Writes all buffers one after the other at `position`. The buffers must not change until the promise settles. After
   * an error, any part of the data from its start may be in the file, also an incomplete one.
   */
  write(buffers: readonly Uint8Array[], position: number): Promise<void>
  /**
   * Like `write` and then `sync`, for a file whose earlier writes are all synced. With `syncedBlocks` it can be one
   * call of the system. The `operation` of an error says which of both has failed.
   */
  writeAndSync(buffers: readonly Uint8Array[], position: number): Promise<void>
  /**
   * Calls fdatasync. Rejects once for every failed write since the file was opened, and for earlier ones that no `sync`
   * of the file has reported. Data that was written since the last successful call may then be missing on the disk,
   * although it can still be read, also by later processes. The next `sync` succeeds, even if the same bytes were
   * written again to the same place (ext4). Only a new file is certain to store them.
   */
  sync(): Promise<void>
  /**
   * A hint: the written data should go to the disk soon, so that the next sync is short.
   * @internal
   */
  beginWriteBack?(): void
  truncate(size: number): Promise<void>
  size(): Promise<number>
  close(): Promise<void>
}

/** An open file system. Only one call at a time. */
export interface FileSystem {
  /**
   * When it resolves, all data and names that were written to the file system before the call are on the disk. Rejects
   * once if a write of any program has failed since `openFileSystem`, or earlier without a report. It does not name the
   * file. The `sync` of that file reports the error.
   */
  sync(): Promise<void>
  close(): Promise<void>
}

/** Bytes of a file that are sent to a socket. If the platform supports it, they do not pass through the program. */
export interface FileRegion {
  readonly file: File
  readonly position: number
  readonly length: number
}

export type Payload = Uint8Array | FileRegion

export const isFileRegion = (payload: Payload): payload is FileRegion => "file" in payload

export interface Network {
  /**
   * Resolves when connections are accepted. `port` 0 selects a free port. Rejects with a `NetworkError` (EADDRINUSE,
   * EADDRNOTAVAIL, EACCES). `backlog`: the number of connections that may wait to be accepted.
   */
  listen(
    address: { host: string; port: number; backlog?: number },
    accept: (connection: Connection) => void,
  ): Promise<Listener>
  /**
   * Rejects with a `NetworkError`. While the lookup of a name is slow or fails, it uses the last known address.
   * `signal` lets it give up the attempt; it may succeed nevertheless.
   */
  connect(address: { host: string; port: number }, signal?: AbortSignal): Promise<Connection>
  /**
   * A hint: a later `connect` to this host should not have to wait for the lookup of its name.
   * @internal
   */
  prepare?(host: string): void
}

export type WebMethod = "GET" | "POST" | "PUT" | "DELETE"

/** The names are those of Node's `tls.connect`. */
export interface WebTls extends TlsMaterial {
  readonly servername?: string | undefined
  readonly rejectUnauthorized?: boolean | undefined
  readonly checkServerIdentity?:
    | ((host: string, certificate: ReturnType<X509Certificate["toLegacyObject"]>) => Error | undefined)
    | undefined
}

export interface WebRequest {
  /** Default: POST with a body, GET without one. */
  readonly method?: WebMethod
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string | undefined
  /** For `https` addresses. Default: the public authorities are trusted. */
  readonly tls?: WebTls | undefined
  readonly timeoutMs: number
  /** Largest size of the response. */
  readonly bytesMax: number
}

export interface WebResponse {
  readonly status: number
  readonly body: Buffer
  /** The target of a redirect. */
  readonly location?: string
}

/** HTTP requests to other services, such as an identity provider. */
export interface Web {
  /** Does not follow redirects. Rejects with `NetworkError`. */
  request(url: string, request: WebRequest): Promise<WebResponse>
}

export class NetworkError extends Error {
  override name = "NetworkError"
  constructor(
    readonly code: string,
    message: string,
  ) {
    super(message)
  }
}

export interface Listener {
  readonly host: string
  readonly port: number
  /** Stops accepting connections. Resolves when the port is free. Open connections are not affected. */
  close(): Promise<void>
}

export interface Receiver {
  /**
   * Returns the memory for the next bytes of this connection. It is called before every read. The memory has at least
   * one byte. Connections can share it if they process their bytes during `received`.
   */
  buffer(): Uint8Array
  /** `count` bytes are at the start of the last returned buffer. */
  received(count: number): void
  /** The peer has closed its side and sends no more bytes. */
  ended(): void
  /** Called once when the connection is closed for any reason. No other method is called afterwards. */
  closed(error?: NetworkError): void
  /**
   * Gets an unexpected exception of these methods, of a `sent` callback or of the connection's own code, and must close
   * the connection. Without this method, and in the simulator, the exception is not caught.
   */
  failed?(error: unknown): void
}

/**
 * What has become of the sent bytes. `acknowledged`: the other machine has all, even if its program has not read them.
 * `repeated`: the kernel has got no acknowledgement in its time, and sends them again. `pending`: neither.
 */
export type SentState = "acknowledged" | "pending" | "repeated"

/** A `SentState` can be this old, and older on a machine with thousands of sockets. */
export const sentStateAgeMsMax = 100

export interface Connection {
  readonly remoteAddress: string
  readonly remotePort: number
  readonly localPort: number
  /** Starts to deliver received bytes. Must be called once. */
  receive(receiver: Receiver): void
  /** `received` is not called until `resume`. When the buffers of the kernel are full, flow control stops the peer. */
  pause(): void
  resume(): void
  /**
   * Sends payloads in the order of the calls. Their memory must not change, and their files must not be closed or
   * truncated below the region, until `sent` is called. `sent` is called once, when the kernel has the data or the
   * connection is closed.
   */
  send(payloads: readonly Payload[], sent?: () => void): void
  /** Bytes that were passed to `send` and that the kernel does not have yet. */
  readonly queuedBytes: number
  /**
   * An estimate of the sent bytes that have not reached the other machine. It changes while an upload advances, also if
   * the kernel has all of it. A call can take milliseconds.
   */
  undeliveredBytes?(): number
  /**
   * Undefined: the system does not tell. A call can take milliseconds.
   * @internal
   */
  sentState?(): SentState | undefined
  /**
   * The name of the peer has turned out to have other addresses than the one that this connection has used.
   * @internal
   */
  readonly hasOldAddress?: boolean
  /**
   * Like `destroy`, but the kernel drops its bytes too, so that they cannot arrive after those of a later connection.
   * @internal
   */
  abort?(): void
  /** Sends the queued data, then closes the connection. */
  end(): void
  /** Closes the connection immediately and discards the queued data. */
  destroy(): void
}

/** One end of the connection between two threads. Messages are copied, so they cannot contain functions. */
export interface ThreadPort {
  send(message: unknown): void
  receive(listener: (message: never) => void): void
}

/** Starts a thread that imports `module`, a file URL or an absolute path. `ended` is called once, however it ends. */
export type StartThread = (module: string, ended: (reason: unknown) => void) => ThreadPort & { terminate(): void }
