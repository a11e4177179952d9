/**
 * Runs a decision on the newest metadata, appends its records to the metadata log, and returns its response when they
 * are committed.
 *
 * The caller gives the decision as a function. If this node is not the active controller, or the log takes no records,
 * the result is one of Kafka's errors.
 */
import type { BrokerId } from "../../core/base/ids.js"
import { ControllerView, type TopicSettingsOf } from "./rules/controller-view.js"
import type { Handicap } from "./rules/handicaps.js"
import { type Failure, failure } from "./rules/outcome.js"
import { PartitionIndex } from "./rules/partition-index.js"
import type { Clock } from "../../core/env/env.js"
import type { MetadataImage } from "../metadata/image.js"
import type { MetadataRecord } from "../metadata/records.js"
import { Errors, type ErrorCode } from "../../core/protocol/errors.js"
import type { Refusal, StateMachine } from "../rsm/state-machine.js"

export interface Decided<T> {
  readonly records: readonly MetadataRecord[]
  readonly response: T
  /** See `Decision.isSettled`. */
  readonly isSettled?: boolean
}

export interface Refused {
  readonly refused: Failure
}

/**
 * Records of one batch. A decision about a broker can need many batches, as in Kafka. Each of them is valid alone: the
 * record that fences or unfences the broker is in the last or the first batch, and an interrupted decision is made
 * again.
 */
export const recordsPerBatchMax = 10_000

const refusalError: Record<Refusal, ErrorCode> = {
  "not-leader": Errors.NOT_CONTROLLER,
  "lost-leadership": Errors.NOT_CONTROLLER,
  "too-many-pending": Errors.REQUEST_TIMED_OUT,
}

const noChanges = "The metadata log accepts no changes at the moment."

const isRefusal = (result: unknown): result is Refusal => typeof result === "string" && result in refusalError

export const isRefused = <T extends object>(result: T | Refused): result is Refused => "refused" in result

export interface DecisionsOptions {
  readonly clock: Clock
  readonly machine: StateMachine<MetadataImage, MetadataRecord>
  readonly topicSettings: TopicSettingsOf
  /** Brokers that should lead only partitions without other candidates. */
  readonly demoted: () => ReadonlySet<BrokerId>
  /** Brokers whose disk hangs, or that other brokers cannot reach. */
  readonly stuck: () => ReadonlySet<BrokerId>
  readonly handicaps: () => ReadonlyMap<BrokerId, Handicap>
  readonly slow: () => ReadonlySet<BrokerId>
}

export class Decisions {
  #index = new PartitionIndex()
  #isActive = false
  /** Decisions without effect, because this node does not lead the quorum any more. */
  refusals = 0

  constructor(private readonly options: DecisionsOptions) {}

  get isActive(): boolean {
    return this.#isActive
  }

  /** The image for decisions, including records that are not committed yet. */
  get head(): MetadataImage {
    return this.options.machine.head
  }

  /** The committed image, for responses. */
  get committed(): MetadataImage {
    return this.options.machine.committed
  }

  /** The sets of the index belong to this view until the next one is created. */
  view(image: MetadataImage): ControllerView {
    const { topicSettings, demoted, stuck, handicaps, slow } = this.options
    return new ControllerView(image, this.#index, topicSettings, demoted(), stuck(), handicaps(), slow())
  }

  begin(): void {
    this.#isActive = true
  }

  /** Only the active controller needs an index. */
  end(): void {
    this.#isActive = false
    this.#index = new PartitionIndex()
  }

  /** Decides and appends one atomic batch before it returns. */
  async submit<T extends object>(
    decide: (image: MetadataImage, nextOffset: number) => Decided<T>,
  ): Promise<T | Refused> {
    // Also refuses decisions without changes, because another controller may know more.
    if (!this.#isActive) {
      this.refusals++
      return { refused: failure(Errors.NOT_CONTROLLER, noChanges).failure }
    }
    const result = await this.options.machine.submit(decide, this.options.clock.wallMs())
    if (isRefusal(result)) {
      if (result !== "too-many-pending") this.refusals++
      return { refused: failure(refusalError[result], noChanges).failure }
    }
    return result as T
  }

  /** Like `submit`, in as many consecutive batches as necessary. Resolves when the last is committed. */
  async submitParts<T extends object>(
    decide: (view: ControllerView, nextOffset: number) => Decided<T>,
  ): Promise<T | Refused> {
    let rest: readonly MetadataRecord[] = []
    const parts: Promise<object>[] = []
    const first = this.submit((image, nextOffset) => {
      const { records, ...decided } = decide(this.view(image), nextOffset)
      rest = records.slice(recordsPerBatchMax)
      return { records: rest.length === 0 ? records : records.slice(0, recordsPerBatchMax), ...decided }
    })
    while (rest.length > 0) {
      const records = rest.slice(0, recordsPerBatchMax)
      rest = rest.slice(recordsPerBatchMax)
      parts.push(this.submit(() => ({ records, response: {} })))
    }
    const refused = (await Promise.all(parts)).find(isRefused)
    return refused ?? first
  }
}
