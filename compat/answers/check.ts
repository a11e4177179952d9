/**
 * The check `answers`: sends the same requests to Ottla and to Apache Kafka, and compares the responses.
 *
 * The scenarios define the requests. `differences.ts` lists the allowed differences and their reasons.
 * The check `answers-with-acls` sends the lists of topics again, to brokers whose authorizer hides some of the topics.
 */
import { createAcls } from "../../src/core/protocol/messages/create-acls.js"
import { findCoordinator } from "../../src/core/protocol/messages/find-coordinator.js"
import { listGroups } from "../../src/core/protocol/messages/list-groups.js"
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { type Address, WireClient } from "../../verify/harness/wire-client.js"
import { kafkaVersion } from "../kafka.js"
import { classicScenarios } from "./classic-scenarios.js"
import { compareAnswers } from "./comparison.js"
import { consumerScenarios } from "./consumer-scenarios.js"
import { differences } from "./differences.js"
import { otherTopic, topic } from "./offsets.js"
import { recordScenarios } from "./record-scenarios.js"
import type { Scenario } from "./session.js"
import { shareGroupScenarios } from "./share-group-scenarios.js"
import { streamsScenarios } from "./streams-scenarios.js"
import { topicListScenarios } from "./topic-list-scenarios.js"
import { hiddenPrefix } from "./topic-lists.js"
import { transactionErrorScenarios } from "./transaction-error-scenarios.js"
import { transactionScenarios } from "./transaction-scenarios.js"

const scenarios: readonly Scenario[] = [
  ...consumerScenarios.map(({ name, run }) => ({ name: `consumer group, ${name}`, run })),
  ...classicScenarios.map(({ name, run }) => ({ name: `classic group, ${name}`, run })),
  ...streamsScenarios.map(({ name, run }) => ({ name: `streams group, ${name}`, run })),
  ...shareGroupScenarios.map(({ name, run }) => ({ name: `share group, ${name}`, run })),
  ...recordScenarios,
  ...transactionScenarios,
  ...transactionErrorScenarios,
  ...topicListScenarios,
]

const settings = {
  "offsets.topic.replication.factor": "1",
  "offsets.topic.num.partitions": "4",
  "transaction.state.log.num.partitions": "4",
  "transaction.state.log.replication.factor": "1",
  "transaction.state.log.min.isr": "1",
  "group.initial.rebalance.delay.ms": "0",
  "group.streams.initial.rebalance.delay.ms": "0",
  "group.streams.assignment.interval.ms": "0",
  "group.share.assignment.interval.ms": "0",
  "share.coordinator.state.topic.num.partitions": "2",
  "share.coordinator.state.topic.replication.factor": "1",
  "share.coordinator.state.topic.min.isr": "1",
  "transaction.abort.timed.out.transaction.cleanup.interval.ms": "100",
}

async function prepare(address: Address): Promise<void> {
  const client = await WireClient.connect(address)
  try {
    await client.createTopic(topic, 3)
    await client.createTopic(otherTopic, 2)
    await until("the group coordinator is available", async () => {
      const found = await client.request(findCoordinator, 4, { key: "", coordinatorKeys: ["g"] })
      const listed = await client.request(listGroups, 4, { statesFilter: [], typesFilter: [] })
      return found.coordinators[0]!.errorCode === 0 && listed.errorCode === 0
    })
  } finally {
    client.close()
  }
}

export const answers: Check = {
  name: "answers",
  about: `Apache Kafka ${kafkaVersion}: the same requests must have the same responses`,
  needsBroker: false,
  run: () => compareAnswers({ scenarios, settings, differences, prepare }),
}

const withAuthorizer = {
  ...settings,
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "allow.everyone.if.no.acl.found": "true",
}

/** A topic with an ACL allows only what its ACLs allow. This one allows the creation. */
async function hideTopics(address: Address): Promise<void> {
  const client = await WireClient.connect(address)
  try {
    const topics = { resourceType: 2, resourceName: hiddenPrefix, resourcePatternType: 4 }
    const creations = [{ ...topics, principal: "User:ANONYMOUS", host: "*", operation: 5, permissionType: 3 }]
    await client.request(createAcls, 3, { creations })
  } finally {
    client.close()
  }
  await prepare(address)
}

export const answersWithAcls: Check = {
  name: "answers-with-acls",
  about: `Apache Kafka ${kafkaVersion}: lists with hidden topics must have the same responses`,
  needsBroker: false,
  run: () =>
    compareAnswers({ scenarios: topicListScenarios, settings: withAuthorizer, differences, prepare: hideTopics }),
}
