/**
 * Chooses the folder for the state of queries. It only shortens a restart, so the default is a temporary one.
 *
 * It is not in a log directory, because Apache Kafka refuses unknown folders there.
 */
import { createHash } from "node:crypto"
import { existsSync, lstatSync, mkdirSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"

export interface StateDirectory {
  readonly path: string
  readonly isDefault: boolean
}

/** `instance` differs between the instances of one machine, and is the same after a restart. */
export function stateDirectory(given: string | undefined, instance: string): StateDirectory {
  if (given) return { path: resolve(given), isDefault: false }
  const hash = createHash("sha256").update(instance).digest("hex").slice(0, 16)
  return { path: join(tmpdir(), `ottla-queries-${hash}`), isDefault: true }
}

/** Undefined: it does not exist, or it is the default and cannot be created or belongs to another user. */
export function usableDirectory({ path, isDefault }: StateDirectory, creates: boolean): string | undefined {
  try {
    if (creates) mkdirSync(path, { recursive: true, mode: 0o700 })
  } catch (error) {
    if (!isDefault) throw error
  }
  if (!existsSync(path)) return undefined
  return !isDefault || process.getuid === undefined || lstatSync(path).uid === process.getuid() ? path : undefined
}
