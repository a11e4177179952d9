/** Defines a row of the suite, and what it gets. */
import type { WireClient } from "../../verify/harness/wire-client.js"
import type { Servers } from "../clusters.js"
import type { RunContext } from "../context.js"
import type { Extras, Server } from "../systems.js"

export interface Suite extends RunContext {
  /** The compiled `mission/latency.c`. */
  readonly latencyProgram: string
  /** The length of a window of the light stream. */
  readonly seconds: number
  /** Multiplies the records, partitions and TLS clients of the other work. */
  readonly scale: number
  readonly warmsUp: boolean
}

/** The running brokers of one system. */
export interface Site {
  readonly suite: Suite
  /** In a cluster, the first node. */
  readonly server: Server
  readonly cluster?: Servers
  readonly extras?: Extras
  readonly client: WireClient
  readonly logDirectories: readonly string[]
}

/** Runs `work` beside the light stream. `work` resolves with its speed, in the unit of the row. */
export type Beside = (work: () => Promise<number | undefined>) => Promise<void>

export interface Row {
  /** For `--help`. */
  readonly text: string
  readonly unit?: "MB/s" | "ms"
  /** Replaces the number of partitions of the light stream. */
  readonly lightPartitions?: number
  readonly needsCluster?: true
  /** Apache Kafka needs a plug-in for this work. */
  readonly isOttlaOnly?: true
  extras?(suite: Suite): Promise<Extras>
  /** Prepares one run, and calls `beside` once. The caller deletes the topic of `other-topic.ts` afterwards. */
  run(site: Site, beside: Beside): Promise<void>
}

export const scaled = ({ scale }: Suite, count: number): number => Math.ceil(count * scale)
