/** Sends the requests of an operator to the large cluster, and reads all its records back. An error is a violation. */
import { Errors } from "../../src/core/protocol/errors.js"
import type { Api, RequestInputOf, ResponseOf } from "../../src/core/protocol/message.js"
import { alterPartitionReassignments } from "../../src/core/protocol/messages/alter-partition-reassignments.js"
import { createTopics } from "../../src/core/protocol/messages/create-topics.js"
import { electLeaders } from "../../src/core/protocol/messages/elect-leaders.js"
import { fetch } from "../../src/core/protocol/messages/fetch.js"
import { metadata } from "../../src/core/protocol/messages/metadata.js"
import { answered } from "../harness/wire-connection.js"
import { ViolationError } from "../history.js"
import { fetchRequest, type Ledger, numberedRecords, partitionName } from "./ledger.js"
import { type ClientHome, connectTo, requestTimeoutMs } from "./light-client.js"
import type { Member, Nodes } from "./nodes.js"
import { replicationFactor } from "./size.js"
import { type Placed, partitionsOf } from "./spread.js"

const timeoutMs = requestTimeoutMs

function expectNoError(what: string, results: readonly { readonly errorCode: number }[]): void {
  const failed = results.find(({ errorCode }) => errorCode !== Errors.NONE)
  if (failed !== undefined) throw new ViolationError(`${what} has failed: ${JSON.stringify(failed)}`)
}

export class Administrator {
  constructor(
    private readonly home: ClientHome,
    private readonly nodes: Nodes,
  ) {}

  async createTopics(names: readonly string[], numPartitions: number): Promise<void> {
    const topics = names.map((name) => ({ name, numPartitions, replicationFactor, assignments: [], configs: [] }))
    const response = await this.#ask(createTopics, { topics, timeoutMs, validateOnly: false })
    expectNoError("the creation of topics", response.topics)
  }

  async electPreferredLeaders(): Promise<void> {
    const response = await this.#ask(electLeaders, { electionType: 0, topicPartitions: null, timeoutMs })
    expectNoError("the election of preferred leaders", [response])
  }

  async reassign(moves: readonly { readonly from: Placed; readonly replicas: readonly number[] }[]): Promise<void> {
    const topics = moves.map(({ from, replicas }) => ({
      name: from.topic.name,
      partitions: [{ partitionIndex: from.index, replicas: [...replicas] }],
    }))
    const response = await this.#ask(alterPartitionReassignments, { timeoutMs, topics })
    expectNoError("the reassignment", [response, ...response.responses.flatMap(({ partitions }) => partitions)])
  }

  async listAllTopics(): Promise<void> {
    const { topics } = await this.#ask(metadata, {
      topics: null,
      allowAutoTopicCreation: false,
      includeTopicAuthorizedOperations: false,
      includeClusterAuthorizedOperations: false,
    })
    expectNoError("the list of topics", topics)
  }

  /** Reads every partition from its start. Returns how many records of the ledger are missing. */
  async countLost(ledger: Ledger): Promise<number> {
    const partitions = partitionsOf(this.nodes.commonImage)
    let lost = 0
    const readFrom = async (broker: Member): Promise<void> => {
      for (const { topic, index, state } of partitions) {
        if (state.leader !== broker.id) continue
        const lossIn = ledger.lossOf(partitionName(topic.name, index))
        const { responses } = await this.#ask(fetch, fetchRequest(topic.topicId, index, 0, 0), broker)
        expectNoError(`reading ${partitionName(topic.name, index)}`, responses[0]!.partitions)
        lost += lossIn(numberedRecords(responses[0]!.partitions[0]!.records))
      }
    }
    await Promise.all(this.nodes.brokers.map(readFrom))
    return lost
  }

  async #ask<A extends Api>(
    api: A,
    request: RequestInputOf<A>,
    broker: Member = this.nodes.brokers.find(({ node }) => node !== undefined)!,
  ): Promise<ResponseOf<A>> {
    const connection = await connectTo(this.home, broker.machine.address)
    if (connection === undefined) throw new ViolationError(`${broker.machine.name} accepts no connection`)
    const answer = await connection.send(api, api.maxVersion, request, timeoutMs)
    connection.close()
    return answered(answer, api.name)
  }
}
