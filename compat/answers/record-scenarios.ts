/**
 * Requests about topics, their settings and their records, for the check `answers`.
 *
 * `check.ts` sends them to Ottla and to Apache Kafka, and compares the responses.
 */
import { zeroUuid } from "../../src/core/base/ids.js"
import { Errors } from "../../src/core/protocol/errors.js"
import { createTopics } from "../../src/core/protocol/messages/create-topics.js"
import { deleteRecords } from "../../src/core/protocol/messages/delete-records.js"
import { deleteTopics } from "../../src/core/protocol/messages/delete-topics.js"
import { fetch } from "../../src/core/protocol/messages/fetch.js"
import { incrementalAlterConfigs } from "../../src/core/protocol/messages/incremental-alter-configs.js"
import { produce } from "../../src/core/protocol/messages/produce.js"
import { batchesIn, buildBatch, recordsOf } from "../../src/core/protocol/record-batch.js"
import { hangMs, until } from "../../verify/harness/until.js"
import type { Scenario, Session } from "./session.js"

const creation = (name: string, configs: Readonly<Record<string, string>> = {}) => ({
  topics: [
    {
      name,
      numPartitions: 1,
      replicationFactor: 1,
      assignments: [],
      configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
    },
  ],
  timeoutMs: hangMs,
})

/** Appends one batch, as soon as the new topic has a leader. */
async function append(session: Session, name: string, values: readonly (string | Buffer)[]): Promise<void> {
  const record = (value: string | Buffer) => ({
    key: Buffer.from("k"),
    value: Buffer.from(value),
    timestamp: Date.now(),
  })
  const records = buildBatch({ records: values.map(record) })
  await until(`a record is appended to ${name}`, async () => {
    const topicData = [{ name, topicId: zeroUuid, partitionData: [{ index: 0, records }] }]
    const answer = await session.send(produce, 9, { transactionalId: null, acks: -1, timeoutMs: hangMs, topicData })
    return answer?.responses[0]?.partitionResponses[0]?.errorCode === Errors.NONE
  })
}

const fetching = (
  name: string,
  fetchOffset: number,
  { minBytes = 1, maxWaitMs = 3000, partitionMaxBytes = 1 << 20, sessionId = 0, sessionEpoch = -1 } = {},
) => ({
  maxWaitMs,
  minBytes,
  maxBytes: 50 << 20,
  sessionId,
  sessionEpoch,
  topics:
    sessionEpoch > 0
      ? []
      : [{ topic: name, topicId: zeroUuid, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes }] }],
  forgottenTopicsData: [],
})

async function minimumBytes(session: Session): Promise<void> {
  const name = "answers-minimum"
  await session.send(createTopics, 7, creation(name))
  for (let count = 0; count < 30; count++) await append(session, name, [Buffer.alloc(90_000, count)])
  // Neither broker may wait in the first case, so a wait is a hang. In the second case Kafka waits.
  for (const [label, minBytes, maxWaitMs] of [
    ["less than the log has", 1 << 20, 2 * hangMs],
    ["more than the log has", 16 << 20, 3000],
  ] as const) {
    const startMs = Date.now()
    await session.ask(label, fetch, 12, fetching(name, 3, { minBytes, maxWaitMs }), {
      select: ({ responses }) => ({
        // Kafka truncates the last batch at the byte limit, so only whole batches are counted.
        wholeBatches: [...batchesIn(responses[0]!.partitions[0]!.records as Buffer)].length,
        hasWaited: Date.now() - startMs > maxWaitMs / 2,
      }),
    })
  }
}

async function topicCreatedAgain(session: Session): Promise<void> {
  const name = "answers-again"
  await session.send(createTopics, 7, creation(name))
  await append(session, name, ["old"])
  const first = await session.send(fetch, 12, fetching(name, 0, { sessionEpoch: 0 }))
  await session.send(deleteTopics, 5, { topics: [], topicNames: [name], timeoutMs: hangMs })
  await session.send(createTopics, 7, creation(name))
  await append(session, name, ["new"])
  await session.ask(
    "a fetch session continues with a new topic of the same name",
    fetch,
    12,
    fetching(name, 0, { sessionId: first!.sessionId, sessionEpoch: 1 }),
    {
      select: ({ errorCode, responses }) => ({
        errorCode,
        partitions: responses[0]?.partitions.map((each) => ({
          errorCode: each.errorCode,
          values: [...recordsOf(each.records as Buffer)].map(({ value }) => `${value}`),
        })),
      }),
    },
  )
}

async function settings(session: Session): Promise<void> {
  const lags = { "min.compaction.lag.ms": "2000", "max.compaction.lag.ms": "1000" }
  await session.ask("contradictory compaction lags", createTopics, 7, creation("answers-lags", lags))
  const policies = { "": "none", delete: "delete", compact: "compact", "compact,delete": "both" }
  for (const [policy, word] of Object.entries(policies)) {
    const name = `answers-policy-${word}`
    await session.send(createTopics, 7, creation(name, { "cleanup.policy": policy }))
    await append(session, name, ["a"])
    const topics = [{ name, partitions: [{ partitionIndex: 0, offset: 0 }] }]
    await session.ask(`with the policy "${policy}"`, deleteRecords, 2, { topics, timeoutMs: hangMs })
  }
  const name = "answers-list"
  await session.send(createTopics, 7, creation(name))
  const replicas = (from: number) => Array.from({ length: 3000 }, (_, index) => `${from + index}:1`).join(",")
  for (const [label, configOperation, value] of [
    ["a long list", 0, replicas(10_000)],
    ["a list that exceeds the limit", 2, replicas(20_000)],
  ] as const) {
    const configs = [{ name: "leader.replication.throttled.replicas", configOperation, value }]
    const resources = [{ resourceType: 2, resourceName: name, configs }]
    await session.ask(label, incrementalAlterConfigs, 1, { resources, validateOnly: false })
  }
}

export const recordScenarios: readonly Scenario[] = [
  { name: "minimum bytes of a fetch", run: minimumBytes },
  { name: "a topic that is created again", run: topicCreatedAgain },
  { name: "settings", run: settings },
]
