/** Reads, writes and lists the manifests and packs of one cluster. Errors: ObjectStoreError, DamagedObjectError. */
import { crc32c } from "../../core/base/crc32c.js"
import { DiskError } from "../../core/env/env.js"
import { listAll, type ObjectSource, type ObjectStore, ObjectStoreError } from "../../core/env/objects.js"
import { confirmingDamage, isAboutObject } from "../replication/tiered/tier-context.js"
import { DamagedObjectError } from "../storage/tiered/remote-segment.js"
import {
  BackupError,
  backupName,
  type Chunk,
  decodeManifest,
  encodeManifest,
  isBackupName,
  type Manifest,
} from "./manifest.js"

export type BackupFolder = "manifests" | "packs"

/** About three million chunks, or 12 TB of records that are not tiered. */
const manifestBytesMax = 256 << 20

export class BackupStore {
  constructor(
    readonly objects: ObjectStore,
    readonly clusterPrefix: string,
  ) {}

  keyOf(folder: BackupFolder, name: string): string {
    return `${this.clusterPrefix}backups/${folder}/${name}`
  }

  /** The size of each object by its name. The oldest is first. */
  async list(folder: BackupFolder): Promise<Map<string, number>> {
    const prefix = this.keyOf(folder, "")
    const named = (await listAll(this.objects, prefix)).map(
      ({ key, bytes }) => [key.slice(prefix.length), bytes] as const,
    )
    return new Map(named.filter(([name]) => isBackupName(name)))
  }

  /** The newest intact one of the listed manifests. `known` is not downloaded again. Undefined: there is none. */
  async newest(listed: readonly (readonly [string, number])[], known?: Manifest): Promise<Manifest | undefined> {
    for (const [name, bytes] of [...listed].reverse()) {
      if (known !== undefined && name === backupName(known)) return known
      const key = this.keyOf("manifests", name)
      try {
        return await this.#read(key, 0, Math.min(bytes, manifestBytesMax), (stored) => decodeManifest(key, stored))
      } catch (error) {
        if (!isAboutObject(error)) throw error
      }
    }
    return undefined
  }

  async writeManifest(manifest: Manifest): Promise<void> {
    const source = sourceOf(encodeManifest(manifest))
    if (source.bytesMax > manifestBytesMax)
      throw new BackupError("the topics have too many local records: set remote.storage.enable=true for the largest")
    await this.objects.put(this.keyOf("manifests", backupName(manifest)), source)
  }

  writePack(name: string, parts: readonly Buffer[]): Promise<void> {
    return this.objects.put(this.keyOf("packs", name), sourceOf(parts))
  }

  async readChunk({ pack, position, bytes, checksum }: Chunk): Promise<Buffer> {
    if (bytes === 0) return Buffer.alloc(0)
    const key = this.keyOf("packs", pack)
    return this.#read(key, position, bytes, (stored) => {
      if (crc32c(stored) === checksum) return stored
      throw new DamagedObjectError(key, `the checksum at byte ${position} does not match`)
    })
  }

  #read<T>(key: string, position: number, bytes: number, check: (stored: Buffer) => T): Promise<T> {
    return confirmingDamage(async () => {
      const stored = Buffer.allocUnsafeSlow(bytes)
      if (bytes > 0) await this.objects.get(key, position, stored)
      return check(stored)
    })
  }
}

/** Returns the message of an error that the store, a disk or another broker can cause. Throws all others. */
export function problemOf(error: unknown): string {
  const isExpected = [BackupError, ObjectStoreError, DamagedObjectError, DiskError].some(
    (kind) => error instanceof kind,
  )
  if (!isExpected) throw error
  return (error as Error).message
}

function sourceOf(parts: readonly Buffer[]): ObjectSource {
  const left = parts.filter(({ length }) => length > 0).reverse()
  return {
    bytesMax: parts.reduce((total, { length }) => total + length, 0),
    async read(target) {
      let count = 0
      while (count < target.length && left.length > 0) {
        const part = left.pop()!
        const copied = part.copy(target, count)
        if (copied < part.length) left.push(part.subarray(copied))
        count += copied
      }
      return count
    },
  }
}
