/** Writes heartbeats, offset syncs and checkpoints as MirrorMaker 2 does, for the tools that read them. */
import { nameOf } from "../../../client/cluster/routing.js"
import type { Translated } from "./groups.js"
import { activeCopies, type Link } from "./link.js"
import {
  checkpointRecord,
  checkpointsTopic,
  heartbeatRecord,
  heartbeatsTopic,
  offsetSyncRecord,
  offsetSyncsTopic,
} from "./mirror-maker.js"
import type { Side } from "./side.js"

type Keyed = Map<string, { readonly key: Buffer; readonly value: Buffer }>

export class MirrorMakerTopics {
  #checkpoints: Keyed = new Map()
  /** By topic: its records of the last round. */
  readonly #written = new Map<string, Keyed>()

  constructor(
    private readonly link: Link,
    private readonly committed: () => Promise<void>,
  ) {}

  /** The next round writes these offsets of groups. */
  offer(translated: ReadonlyMap<string, readonly Translated[]>): void {
    this.#checkpoints = new Map()
    for (const [groupId, offsets] of translated)
      for (const each of offsets) {
        const record = checkpointRecord(groupId, { ...each, downstream: Number(each.offset) }, each.metadata ?? "")
        this.#checkpoints.set(`${nameOf(each)} ${groupId}`, record)
      }
  }

  /** Errors: the first one, after the other topics have been written. */
  async write(): Promise<void> {
    const { source, destination, settings, env } = this.link
    const { naming, syncsInSource } = settings
    const copies = activeCopies(this.link)
    const syncs: Keyed = new Map()
    for (const { key, source: at, runs } of copies) {
      const { last } = runs
      if (last === undefined || last.count === 0) continue
      const [upstream, downstream] = [last.source + last.count - 1, last.destination + last.count - 1]
      syncs.set(key, offsetSyncRecord({ ...at, upstream, downstream }))
    }
    await this.committed()
    const beat = heartbeatRecord(naming, Math.floor(env.clock.wallMs()))
    const syncsTopic = offsetSyncsTopic(naming, syncsInSource ? naming.targetAlias : naming.sourceAlias)
    const results = await Promise.allSettled([
      this.#write(destination, heartbeatsTopic, new Map(copies.length === 0 ? [] : [["", beat]])),
      this.#write(syncsInSource ? source : destination, syncsTopic, syncs),
      this.#write(destination, checkpointsTopic(naming), this.#checkpoints),
    ])
    for (const result of results) if (result.status === "rejected") throw result.reason
  }

  async #write(side: Side, topic: string, records: Keyed): Promise<void> {
    const before = this.#written.get(topic)
    const changed = [...records].filter(([name, { value }]) => before?.get(name)?.value.equals(value) !== true)
    if (changed.length === 0) return
    if (before === undefined) await side.provide(topic)
    this.#written.delete(topic)
    await side.send(changed.map(([, record]) => ({ topic, partition: 0, ...record })))
    this.#written.set(topic, records)
  }
}
