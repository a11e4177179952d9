/**
 * Runs clients on one topic while faults happen, then reads all records and checks the recorded history.
 *
 * Every reader must have read all records, and `check-run.ts` must find no violation, such as a lost acknowledged
 * record. Records that a producer gave up are counted and reported. They are not an error.
 */
import type { ForgetfulDisk } from "../power-cut/forgetful-disk.js"
import type { SeededRandom } from "../random.js"
import { expect, expectEqual } from "../work.js"
import { audit } from "./auditor.js"
import { ClientProcess } from "./client-process.js"
import type { Cluster } from "../../verify/harness/cluster.js"
import type { Fault, Scene } from "./faults.js"
import { ackTimesOf, longestGapMs } from "./gaps.js"
import { violationsOf, proveChecks } from "./check-run.js"
import { type LoadTarget, loadClients } from "./load-clients.js"
import { nowUs, Recorder } from "./recorder.js"
import { ClusterView, type PartitionView } from "./view.js"

const recoveryMsMax = 30_000
const readersCatchUpMs = 30_000
const settleMs = 100
const preferredMsMax = 2_000
const calmMsMax = 300
const lookAgainMs = 10

export interface FaultReport {
  readonly fault: string
  readonly nodes: readonly number[]
  /**
   * The longest gap between acknowledgements of the measured producer (librdkafka if it is available), until its
   * partitions accepted records again.
   */
  readonly gapMs: number
  /** Number of records that a producer gave up. */
  readonly failed: number
  /** Time from the start of the fault until every node runs again. */
  readonly tookMs: number
}

export interface RunReport {
  readonly acknowledged: number
  readonly read: number
  readonly failed: number
  readonly violations: readonly string[]
}

export class LoadedTopic {
  readonly recorder = new Recorder()
  readonly view: ClusterView
  readonly #clients: ClientProcess[] = []
  /**
   * Number of events that have been processed for `#lastAcked` and `#lastSent`, so that they are not all searched
   * again. `#lastAcked` has the last acknowledged record of the measured producer by partition.
   */
  #seenEvents = 0
  readonly #lastAcked = new Map<number, number>()
  #lastSent = -1

  private constructor(
    readonly cluster: Cluster,
    readonly topic: string,
    readonly partitions: number,
  ) {
    this.view = new ClusterView(cluster.bootstrap)
  }

  static async start(
    cluster: Cluster,
    topic: string,
    partitions: number,
    load: Pick<LoadTarget, "hasStaleLeaders" | "isLight" | "hasLibrdkafka">,
  ): Promise<LoadedTopic> {
    const loaded = new LoadedTopic(cluster, topic, partitions)
    await loaded.view.ask((client) => client.createTopic(topic, partitions))
    expectEqual((await loaded.view.inSync(topic))[0]!.replicas.length, cluster.nodes.length, "default replicas")
    for (const command of await loadClients({ bootstrap: cluster.bootstrap, topic, partitions, ...load }))
      loaded.#clients.push(await ClientProcess.start(command, loaded.recorder))
    await loaded.takesRecords(Array.from({ length: partitions }, (_, partition) => partition))
    return loaded
  }

  /** The name of the producer whose acknowledgement gaps are measured. */
  get #measured(): string {
    return this.#clients[0]!.name
  }

  /** Resolves when each of the partitions has acknowledged a record that was sent after this call. */
  async takesRecords(partitions: readonly number[]): Promise<void> {
    this.#catchUp()
    const sentBefore = this.#lastSent
    const deadlineMs = Date.now() + recoveryMsMax
    for (;;) {
      this.#catchUp()
      if (partitions.every((partition) => (this.#lastAcked.get(partition) ?? -1) > sentBefore)) return
      for (const client of this.#clients) client.expectFine()
      if (Date.now() > deadlineMs)
        throw new Error(
          `no acknowledgements for ${recoveryMsMax} ms: ${JSON.stringify(await this.#state())}${this.#remarks()}`,
        )
      await new Promise((resolve) => setTimeout(resolve, lookAgainMs))
    }
  }

  #catchUp(): void {
    const { events } = this.recorder
    for (; this.#seenEvents < events.length; this.#seenEvents++) {
      const { client, event } = events[this.#seenEvents]!
      if (client !== this.#measured) continue
      if (event.kind === "acked") this.#lastAcked.set(event.partition, event.number)
      if (event.kind === "sent") this.#lastSent = event.number
    }
  }

  #remarks(): string {
    return this.#clients.map(({ name, errors }) => `\n${name}:\n  ${errors.slice(-5).join("\n  ")}`).join("")
  }

  async #state(): Promise<unknown> {
    return this.view.partitions(this.topic).catch((error: Error) => error.message)
  }

  /**
   * Waits until the cluster is healthy, causes one fault and waits for the recovery. Errors: throws if the cluster does
   * not recover in time.
   */
  async runFault(fault: Fault, random: SeededRandom, disks: readonly ForgetfulDisk[]): Promise<FaultReport> {
    const { cluster, view } = this
    await view.inSync(this.topic, recoveryMsMax)
    await view.electPreferred()
    const isPreferred = ({ leader, replicas }: PartitionView) => leader === replicas[0]
    // A node that was paused does not become a leader for half a minute. The run then continues without the preferred
    // leaders.
    await view
      .until(this.topic, "the preferred replicas are leaders", isPreferred, preferredMsMax)
      .catch(() => undefined)
    await new Promise((resolve) => setTimeout(resolve, settleMs + random.int(calmMsMax)))
    const partitions = await view.inSync(this.topic, recoveryMsMax)
    await this.takesRecords(partitions.map(({ partition }) => partition))
    cluster.expectAlive()
    for (const { partition, leader, leaderEpoch } of partitions)
      this.recorder.note("metadata", { kind: "leader", partition, leaderEpoch, leader })
    const scene: Scene = {
      ...{ cluster, random, partitions, disks, network: cluster.network },
      controller: await view.controller(),
      recovered: (which) => this.takesRecords(which),
      partitionsNow: () => view.partitions(this.topic),
    }
    const target = fault.choose(scene)
    const failedBefore = this.recorder.count("failed")
    const fromUs = nowUs()
    await fault.begin(scene, target)
    const begunUs = nowUs()
    await fault.end(scene, target)
    // While a majority of the nodes is down, no node can accept records. So the gap is measured until the end of the
    // fault.
    const untilUs = target.nodes.length > 1 ? nowUs() : begunUs
    const times = ackTimesOf(this.recorder.events, this.#measured)
    return {
      fault:
        target.nodes.length === 1 && target.nodes[0]!.id === scene.controller && fault.name !== "controller"
          ? `${fault.name} of the controller`
          : fault.name,
      nodes: target.nodes.map(({ id }) => id),
      gapMs: Math.round(longestGapMs(times, target.partitions, fromUs, untilUs)),
      failed: this.recorder.count("failed") - failedBefore,
      tookMs: Math.round((nowUs() - fromUs) / 1000),
    }
  }

  /**
   * Ends the load, reads all records and checks the run. With `proof`, the checks are also tested with anomalies in
   * this history.
   */
  async finish(proof: SeededRandom | undefined): Promise<RunReport> {
    const { recorder, topic, partitions } = this
    await this.view.inSync(topic, recoveryMsMax)
    const readers = this.#clients.filter(({ isReader }) => isReader)
    for (const client of this.#clients) if (!client.isReader) await client.stop()
    const read = await audit(topic, this.view, this.cluster.network, recorder)
    const violations: string[] = []
    for (const reader of readers) {
      const behind = await this.#catchesUp(reader, read)
      if (behind !== 0) violations.push(`${reader.name} has read only ${read - behind} of ${read} records`)
      await reader.stop()
    }
    violations.push(...violationsOf(recorder, topic, partitions))
    const acknowledged = recorder.count("acked")
    expect(acknowledged > 0, "no record was acknowledged")
    if (violations.length === 0 && proof !== undefined) proveChecks(recorder, topic, partitions, proof)
    return { acknowledged, read, failed: recorder.count("failed"), violations }
  }

  /**
   * Waits until the reader has read all records or the time limit has passed. Returns the number of records that are
   * missing.
   */
  async #catchesUp(reader: ClientProcess, records: number): Promise<number> {
    const deadlineMs = Date.now() + readersCatchUpMs
    for (;;) {
      const { events } = this.recorder
      const read = events.filter(({ client, event }) => client === reader.name && event.kind === "read").length
      if (read >= records || Date.now() > deadlineMs) return records - read
      reader.expectFine()
      await new Promise((resolve) => setTimeout(resolve, 100))
    }
  }
}
