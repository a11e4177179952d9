import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../core/protocol/errors.js"
import { AuthenticationError, BrokerError } from "../errors.js"
import {
  asKafkaJSError,
  KafkaJSProtocolError,
  KafkaJSConnectionError,
  KafkaJSNumberOfRetriesExceeded,
} from "./errors.js"
import { recordOf } from "./messages.js"
import { inWorld, produce, until } from "./fixtures/stage.js"

test("a common refusal has the message of kafkajs, and its cause names the item", () =>
  inWorld(async ({ kafka }) => {
    const admin = kafka.admin()
    await assert.rejects(admin.fetchTopicOffsets("absent"), ({ message, cause }: Error) => {
      assert.equal(message, "This server does not host this topic-partition")
      assert.match((cause as Error).message, /absent/)
      return true
    })
    await admin.disconnect()
  }))

test("an error that Kafka has renamed has the type that kafkajs knows", () => {
  const types = [Errors.UNKNOWN_SERVER_ERROR, Errors.NOT_LEADER_OR_FOLLOWER, Errors.NOT_COORDINATOR].map(
    (code) => new KafkaJSProtocolError(new BrokerError(code, "t")).type,
  )
  assert.deepEqual(types, ["UNKNOWN", "NOT_LEADER_FOR_PARTITION", "NOT_COORDINATOR_FOR_GROUP"])
})

test("the message of a refused login begins as in kafkajs", () => {
  const refusal = new AuthenticationError("SASL_AUTHENTICATION_FAILED", "h:1 refused the SCRAM-SHA-256 login: no")
  assert.equal(asKafkaJSError(refusal).message, `SASL SCRAM SHA256 authentication failed: ${refusal.message}`)
})

test("the log of a crash has the details that the message of the error lacks", () =>
  inWorld(async ({ t, kafka, logged }) => {
    await t.createTopic()
    await produce(kafka, ["a"])
    const consumer = kafka.consumer({ groupId: "g" })
    await consumer.subscribe({ topic: "t", fromBeginning: true })
    const refusal = new BrokerError(Errors.TOPIC_AUTHORIZATION_FAILED, "topic salaries")
    await consumer.run({ eachMessage: () => Promise.reject(asKafkaJSError(refusal)) })
    const crash = (): object | undefined => logged.find(({ log }) => log.message.startsWith("Crash"))?.log
    await until(t, () => crash() !== undefined)
    await consumer.disconnect()
    assert.match(String(Reflect.get(crash()!, "cause")), /salaries/)
  }))

test("errors that a program constructs keep the options of kafkajs", () => {
  const last = new KafkaJSConnectionError("x", { broker: "b", code: "ECONNREFUSED" })
  assert.deepEqual([last.broker, last.code], ["b", "ECONNREFUSED"])
  const exceeded = new KafkaJSNumberOfRetriesExceeded(last, { retryCount: 5, retryTime: 3 })
  assert.deepEqual([exceeded.retryCount, exceeded.retryTime, exceeded.cause], [5, 3, last])
  assert.equal(new KafkaJSProtocolError({ message: "m", retriable: true }, { retriable: false }).retriable, false)
})

test("the partition of a message can be a string of digits", () => {
  assert.equal(recordOf("t", { value: "v", partition: "1" as unknown as number }).partition, 1)
})
