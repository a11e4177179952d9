/**
 * Deletes the manifests and packs that a newer complete backup has replaced, and finds packs to write again.
 *
 * An object stays for `keptDelays` times `ottla.remote.delete.delay.ms` after this broker has found it unused, so that
 * a restore can finish. An earlier generation is deleted only if this cluster was restored from its last backup.
 */
import { Slots } from "../../core/base/slots.js"
import { deleteObject, objectReasons } from "../storage/deletion/deletion-reasons.js"
import type { BackupFolder } from "./backup-store.js"
import type { BackupContext } from "./context.js"
import { backupName, idOf, type Manifest, type SavedLog } from "./manifest.js"
import { restoreOf } from "../metadata/restored.js"

const keptDelays = 6
/** A pack with a smaller used part is written again. */
const usedShareMin = 0.25
/** A pack of this age is written again if a part of it is unused, so that deleted records leave the store. */
const partlyUsedMsMax = 24 * 3_600_000
const deletesAtOnce = 8

export class BackupCleanup {
  /** Packs that are missing, or mostly unused. */
  unwanted: ReadonlySet<string> = new Set()
  /** Monotonic times by key. */
  #unusedSince = new Map<string, number>()
  #lookedMs = Number.NEGATIVE_INFINITY

  constructor(private readonly context: BackupContext) {}

  /** `newest` was written just now. `unfinished`: logs whose chunks a later backup will use. */
  async after(newest: Manifest, unfinished: readonly SavedLog[]): Promise<void> {
    const { env, store, tiering, mayDelete } = this.context
    const { deleteDelayMs, gate } = tiering.context.options
    if (env.clock.monotonicMs() - this.#lookedMs < deleteDelayMs) return
    const listed = { manifests: await store.list("manifests"), packs: await store.list("packs") }
    const nowMs = env.clock.monotonicMs()
    this.#lookedMs = nowMs
    const used = new Map<string, number>()
    for (const { pack, bytes } of new Set([...newest.logs, ...unfinished].flatMap(({ chunks }) => chunks)))
      if (bytes > 0) used.set(pack, (used.get(pack) ?? 0) + bytes)
    const isWanted = (pack: string): boolean => {
      const share = used.get(pack)! / (listed.packs.get(pack) ?? 0)
      return share <= 1 && share >= (newest.number - idOf(pack).number > partlyUsedMsMax ? 1 : usedShareMin)
    }
    this.unwanted = new Set([...used.keys()].filter((pack) => !isWanted(pack)))

    const isEarlier = (name: string): boolean => idOf(name).generation < newest.generation
    const restored = restoreOf(this.context.image()).backup ?? ""
    const isOfRestored = (name: string): boolean =>
      restored !== "" && idOf(name).generation === idOf(restored).generation
    const hasContinued = [...listed.manifests.keys()].some((name) => isOfRestored(name) && name > restored)
    const isForeign = (name: string): boolean => isEarlier(name) && (hasContinued || !isOfRestored(name))
    const before = this.#unusedSince
    this.#unusedSince = new Map()
    const dueIn = (folder: BackupFolder): string[] =>
      [...listed[folder].keys()].flatMap((name) => {
        if (name >= backupName(newest) || used.has(name) || isForeign(name)) return []
        const key = store.keyOf(folder, name)
        const sinceMs = before.get(key) ?? nowMs
        this.#unusedSince.set(key, sinceMs)
        const keptMs = keptDelays * deleteDelayMs + (isEarlier(name) ? this.context.intervalMs() : 0)
        return nowMs - sinceMs > keptMs ? [key] : []
      })
    const due = [dueIn("manifests"), dueIn("packs")]
    if (!gate.isOpen || !mayDelete() || !listed.manifests.has(backupName(newest))) return
    const reason = objectReasons.backupReplaced(backupName(newest), used)
    const slots = new Slots(deletesAtOnce)
    for (const keys of due)
      await Promise.all(keys.map((key) => slots.run(() => deleteObject(store.objects, key, reason))))
  }
}
