/**
 * Defines the interface of object stores: S3 and compatible services, a directory, and the simulator's store.
 *
 * An object exists completely or not at all, and is never changed. Reads and lists include every finished write. A
 * call repeats its requests while this can help, for a limited time, and then rejects with an `ObjectStoreError`.
 */
export interface Objects {
  /** Sends no request. Settings that cannot work are reported by the calls. */
  open(settings: ObjectStoreSettings): ObjectStore
}

export type ObjectStoreSettings = DirectorySettings | S3Settings

export interface DirectorySettings {
  readonly kind: "directory"
  readonly path: string
}

export interface S3Settings {
  readonly kind: "s3"
  readonly bucket: string
  readonly region: string | undefined
  /** Undefined: Amazon's endpoint of the region. */
  readonly endpoint: string | undefined
  /** Undefined: true with an `endpoint`. */
  readonly isPathStyle: boolean | undefined
  /** Undefined: from the environment, as Amazon's tools find them. */
  readonly credentials: { readonly accessKeyId: string; readonly secretAccessKey: string } | undefined
  /** A properties file with the keys. It is read again from time to time. */
  readonly credentialsFile?: string | undefined
  /** A URL, or "none". Undefined: from the variables of the process. */
  readonly proxy?: string | undefined
  /** False: the service refuses the headers `x-amz-checksum-*`. */
  readonly sendsChecksums?: boolean
  readonly storageClass?: string | undefined
  /** The algorithm with which the service encrypts new objects, and the id of its key. */
  readonly encryption?: string | undefined
  readonly encryptionKeyId?: string | undefined
}

/** The content of a new object. It is read once, from its start to its end. */
export interface ObjectSource {
  /** The object is not larger. */
  readonly bytesMax: number
  /**
   * Writes the next bytes to the start of `target`, which is not empty, and resolves with their number. 0: the end. It
   * may take long, because of a quota. If it rejects, `put` rejects with the same error and creates no object.
   * `put` does not end during a read, not even by its signal or by `close`.
   */
  read(target: Buffer): Promise<number>
  /** The CRC-32C of the bytes of the last read, if the source knows it. */
  lastChecksum?(): number
}

export interface ListedObject {
  readonly key: string
  readonly bytes: number
}

/** No request of a `put` takes effect later than this after the call has ended. */
export const lateWriteMsMax = 5 * 60_000

export interface ObjectStore {
  /** For messages, such as `s3://events`. */
  readonly name: string
  /** It depends on the server whether `put` rejects with `exists`. */
  readonly mayIgnoreConditions?: boolean
  /**
   * Creates an object. When it resolves, the store has all bytes durably, and bytes that went over a network are
   * verified. After an error the object may exist, or appear within `lateWriteMsMax`, and may have wrong bytes.
   * Calls wait for memory, so their number is not limited.
   */
  put(key: string, source: ObjectSource, signal?: AbortSignal): Promise<void>
  /**
   * Fills `target` with the bytes from `position` on. When the call has ended in any way, it does not use `target` any
   * more. Errors: `missing`; `too-short` if the object ends earlier.
   */
  get(key: string, position: number, target: Buffer, signal?: AbortSignal): Promise<void>
  /** Undefined: there is no such object. */
  size(key: string): Promise<number | undefined>
  /** Also resolves if there is no such object. */
  delete(key: string): Promise<void>
  /** The next objects whose keys begin with `prefix` and follow `after`, in the order of the keys. Empty: no more. */
  list(prefix: string, after?: string): Promise<readonly ListedObject[]>
  /** Removes the parts of unfinished uploads whose keys begin with `prefix`. Resolves with the number of uploads. */
  abortUploads(prefix: string): Promise<number>
  /** Ends all calls with `closed`, and closes the connections. */
  close(): void
}

export type ObjectStoreProblem =
  | "missing"
  | "too-short"
  /** Another object has the key of a `put`. */
  | "exists"
  | "no-bucket"
  | "credentials"
  | "clock"
  /** The credentials lack the permission, or the store is read-only. */
  | "denied"
  | "full"
  /** No connection, no answer in time, or errors such as 503. */
  | "unavailable"
  | "settings"
  /** By `close` or by the signal. */
  | "closed"

/** The message names the store, the operation, the store's own error and what to do. It contains no secret. */
export class ObjectStoreError extends Error {
  override name = "ObjectStoreError"
  constructor(
    readonly problem: ObjectStoreProblem,
    message: string,
  ) {
    super(message)
  }
}

/** All objects whose keys begin with `prefix`, in the order of the keys. */
export async function listAll(store: ObjectStore, prefix: string): Promise<ListedObject[]> {
  const objects: ListedObject[] = []
  for (let page = await store.list(prefix); page.length > 0; page = await store.list(prefix, page.at(-1)!.key))
    objects.push(...page)
  return objects
}
