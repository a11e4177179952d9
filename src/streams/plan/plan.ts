/** Declares a topology in the form in which it runs: sub-topologies with their nodes, stores and topics. */
import type { SubtopologyTopics } from "../../core/assignment/streams-topology.js"
import type { ConsumerRecord } from "../../client/record.js"
import type { AtStop } from "../errors.js"
import type { ByteStore } from "../state/byte-store.js"
import type { GraphNode, Meeting, Start, StoreSpec, Writer } from "./graph.js"
import type { ObservedTables } from "./observed-tables.js"

export interface StorePlan {
  readonly name: string
  readonly spec: StoreSpec
  /** Undefined: the store has no changelog, and starts empty unless it is on the disk. */
  readonly changelog: string | undefined
  /** "memory" or "disk". Undefined: as the option `state` of the application says. */
  readonly storage: "memory" | "disk" | undefined
  /**
   * Returns the function that applies the records of the changelog, in their order. It throws if a record does not have
   * the format of this store. Call `restorer` again after a task has written to `bytes`.
   */
  restorer(bytes: ByteStore): (record: ConsumerRecord) => void
}

/** All names of topics are complete: those of internal topics start with the application id. */
export interface Subtopology extends SubtopologyTopics {
  /** Each node is before the nodes that it sends to. */
  readonly nodes: readonly GraphNode[]
  readonly stores: readonly StorePlan[]
  /** Without repartition topics, and without topics that a function chooses for each record. */
  readonly sinkTopics: readonly string[]
}

/**
 * A table that each process reads completely. `GlobalTableWriter` applies the records of `topic` to its bytes, so
 * `store.restorer` is not used.
 */
export interface GlobalTablePlan {
  readonly topic: string
  readonly source: GraphNode
  readonly store: StorePlan
}

export interface Plan {
  readonly applicationId: string
  readonly subtopologies: readonly Subtopology[]
  readonly globalTables: readonly GlobalTablePlan[]
  /** By source topic. The others start where the option `from` of the application says. */
  readonly starts: ReadonlyMap<string, Start>
  /** The tables that send each update. */
  readonly observed: ObservedTables
  readonly meetings: readonly Meeting[]
  /** By topic. */
  readonly writers: ReadonlyMap<string, Writer>
  readonly atStop?: AtStop | undefined
  /** Of the option `retry` of operators. */
  readonly deadLetterTopics: readonly string[]
}
