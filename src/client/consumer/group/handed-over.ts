/**
 * Follows the partitions that a member with `until` has given up before their end, until the group has committed it.
 *
 * The next owner may have finished its own work and leave without reading such a partition, so this member must stay.
 * Members cannot wait for each other in a circle, because a later owner reads at least up to the same end.
 */
import type { Env, Timer } from "../../../core/env/env.js"
import { inBackground } from "../../background.js"
import { ClientError } from "../../errors.js"
import type { Position } from "../../positions/position.js"
import type { TopicPartition } from "../record-reader.js"
import { partitionKey } from "./membership.js"
import type { GroupOffsets } from "./offsets.js"

/** Time between two requests for the committed offsets. */
const checkIntervalMs = 500

export class HandedOver {
  readonly #unfinished = new Map<string, Pick<Position, "topic" | "partition" | "endOffset" | "life">>()
  /** Stays set while the request is in flight. */
  #timer: Timer | undefined
  #isEnded = false

  constructor(
    private readonly env: Env,
    private readonly offsets: GroupOffsets,
    /** Called when the last of these partitions has reached its end. */
    private readonly finished: () => void,
  ) {}

  get isFinished(): boolean {
    return this.#unfinished.size === 0
  }

  add({ topic, partition, endOffset, life }: Position): void {
    this.#unfinished.set(partitionKey(topic, partition), { topic, partition, endOffset, life })
    this.#checkLater()
  }

  /** The member has the partition again. */
  returned({ topic, partition }: TopicPartition): void {
    this.#unfinished.delete(partitionKey(topic, partition))
  }

  #checkLater(): void {
    if (this.#isEnded || this.isFinished) return
    this.#timer ??= this.env.timers.after(checkIntervalMs, () => {
      const checked = this.#check().finally(() => {
        this.#timer = undefined
        this.#checkLater()
      })
      inBackground(this.env, "requesting the offsets of other members", checked)
    })
  }

  async #check(): Promise<void> {
    try {
      for (const { topic, partition, offset } of await this.offsets.fetch(
        [...this.#unfinished.values()],
        () => !this.#isEnded && !this.isFinished,
      )) {
        const key = partitionKey(topic, partition)
        const { endOffset = 0, life } = this.#unfinished.get(key) ?? {}
        if (offset >= endOffset || life?.isOver === true) this.#unfinished.delete(key)
      }
    } catch (error) {
      // The membership reports the errors that last.
      if (!(error instanceof ClientError)) throw error
    }
    if (this.isFinished) this.finished()
  }

  end(): void {
    this.#isEnded = true
    this.#timer?.cancel()
  }
}
