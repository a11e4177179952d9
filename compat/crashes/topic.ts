/**
 * Writes to a topic, deletes its records, deletes and recreates it, and checks after a crash that it has what was
 * acknowledged.
 *
 * A request that the crash interrupted may or may not have taken effect. The next check finds out which.
 */
import { deleteRecords } from "../../src/core/protocol/messages/delete-records.js"
import { deleteTopics } from "../../src/core/protocol/messages/delete-topics.js"
import type { WireClient } from "../../verify/harness/wire-client.js"
import { addFinding, type Findings, type PartitionLedger, VerifiedUpTo } from "../ledger.js"
import { createLedgers, Load, type LoadOptions } from "../load.js"
import { expectNoError, patiently, untilInSync } from "./recovery.js"

const timeoutMs = 30_000

interface Partition {
  readonly ledger: PartitionLedger
  upTo: VerifiedUpTo
  /** The log must start between the offset that DeleteRecords has acknowledged and the one that it asked for. */
  startMin: number
  startMax: number
}

export class Topic {
  deletions = 0
  recordDeletions = 0
  #state: "deleted" | "creating" | "present" | "deleting" = "deleted"
  #partitions: readonly Partition[] = []
  #acknowledgedEarlier = 0
  #load: Load | undefined

  constructor(
    private readonly name: string,
    private readonly partitionCount: number,
    private readonly valueBytes: number,
  ) {}

  get acknowledged(): number {
    return this.#partitions.reduce((sum, { ledger }) => sum + ledger.acknowledgedRecords, this.#acknowledgedEarlier)
  }

  async createIfDeleted(client: WireClient): Promise<void> {
    if (this.#state === "present") return
    this.#state = "creating"
    const ledgers = await createLedgers(client, this.name, this.partitionCount, this.valueBytes)
    this.#acknowledgedEarlier = this.acknowledged
    this.#partitions = ledgers.map((ledger) => ({ ledger, upTo: new VerifiedUpTo(), startMin: 0, startMax: 0 }))
    this.#state = "present"
  }

  async startLoad(
    client: WireClient,
    pace: Pick<LoadOptions, "largeBatchEvery" | "pauseMs" | "isFlood">,
  ): Promise<void> {
    const ledgers = this.#partitions.map(({ ledger }) => ledger)
    this.#load = await Load.start(client, ledgers, {
      topic: this.name,
      batchesInFlight: 2,
      recordsPerBatchMax: 10,
      ...pace,
    })
  }

  async finishLoad(): Promise<void> {
    await this.#load?.finish()
  }

  /** The writers continue during the deletion. They have ended before the name can be used again. */
  async delete(client: WireClient): Promise<void> {
    this.#state = "deleting"
    const { responses } = await client.request(deleteTopics, 5, { topics: [], topicNames: [this.name], timeoutMs })
    expectNoError(`DeleteTopics of ${this.name}`, responses[0]!.errorCode)
    this.#state = "deleted"
    this.deletions++
    await this.finishLoad()
  }

  /** Deletes this share of the checked records of each partition. The last acknowledged batch stays. */
  async deleteRecords(client: WireClient, share: number): Promise<void> {
    const { name } = this
    const deleteIn = async (partition: Partition): Promise<void> => {
      const { ledger, upTo, startMin } = partition
      const end = Math.min(upTo.offset, ledger.acknowledged.at(-1)?.baseOffset ?? 0)
      const offset = startMin + Math.floor((end - startMin) * share)
      if (offset <= startMin) return
      partition.startMax = Math.max(partition.startMax, offset)
      const topics = [{ name, partitions: [{ partitionIndex: ledger.partition, offset }] }]
      await client.atLeader(name, ledger.partition, async (leader) => {
        if (this.#state !== "present" || !this.#partitions.includes(partition)) return
        const answer = await leader.request(deleteRecords, 2, { topics, timeoutMs })
        expectNoError(`DeleteRecords of ${name}`, answer.topics[0]!.partitions[0]!.errorCode)
        partition.startMin = offset
        this.recordDeletions++
      })
    }
    await Promise.allSettled(this.#partitions.map(deleteIn))
  }

  /** `isWhole`: also checks the records that earlier checks have read. */
  async verify(client: WireClient, isWhole: boolean, findings: Findings): Promise<void> {
    const { name } = this
    if ((await client.partitionCount(name)) === undefined) {
      if (this.#state === "present") addFinding(findings, "lost", 1, `${name} does not exist`)
      this.#state = "deleted"
      return
    }
    if (this.#state === "deleted") return addFinding(findings, "returned", 1, `${name} was deleted, but exists`)
    await untilInSync(client, name)
    if (this.#state === "creating") await this.createIfDeleted(client)
    this.#state = "present"
    await Promise.all(this.#partitions.map((each) => this.#verifyPartition(client, each, isWhole, findings)))
  }

  async #verifyPartition(
    client: WireClient,
    partition: Partition,
    isWhole: boolean,
    findings: Findings,
  ): Promise<void> {
    const { ledger, startMin, startMax } = partition
    const where = `${this.name}-${ledger.partition}`
    const offsetAt = async (time: number): Promise<number> =>
      (await patiently(() => client.listOffset(this.name, ledger.partition, time))).offset
    // A new leader refuses to tell the end until its high watermark has reached that of the earlier leader.
    const [end, start] = [await offsetAt(-1), await offsetAt(-2)]
    const read = partition.upTo.offset
    if (start < startMin)
      return addFinding(findings, "returned", startMin - start, `${where} starts at ${start}, not ${startMin}`)
    if (start > startMax)
      return addFinding(findings, "lost", start - startMax, `${where} starts at ${start}, not ${startMax}`)
    if (end < read)
      return addFinding(findings, "lost", read - end, `${where} ends at ${end}, but was read up to ${read}`)
    if (isWhole) partition.upTo = new VerifiedUpTo(start)
    await ledger.verify(
      client.readPartition(this.name, ledger.partition, partition.upTo.offset),
      partition.upTo,
      findings,
      where,
    )
  }
}
