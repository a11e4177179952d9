/**
 * Runs groups whose members use kafkajs 2.2.4 and `ottla/compat/kafkajs` at the same time.
 *
 * Each library is the leader once: in a rolling deployment, and with different subscriptions.
 */
import type * as Library from "../../src/client/kafkajs/index.js"
import { hangMs, until } from "../../verify/harness/until.js"
import type { CheckContext } from "../check.js"
import { expectEqual } from "../work.js"

type Kind = "kafkajs" | "ottla"
type Clients = Readonly<Record<Kind, Library.Kafka>>

interface Member {
  readonly consumer: Library.Consumer
  readonly values: string[]
  readonly problems: string[]
  joined?: Library.ConsumerGroupJoinEvent["payload"]
}

const partitions = [0, 1, 2, 3]

/** A rebalance must not need the end of a session or of another time limit. If it does, it hangs. */
const beyondHangMs = 2 * hangMs

const countOf = ({ joined }: Member, topic: string): number => joined?.memberAssignment[topic]?.length ?? 0

class Group {
  readonly members: Member[] = []

  constructor(
    private readonly clients: Clients,
    private readonly groupId: string,
  ) {}

  async join(kind: Kind, topics: string[]): Promise<Member> {
    const consumer = this.clients[kind].consumer({
      groupId: this.groupId,
      heartbeatInterval: 200,
      maxWaitTimeInMs: 100,
      sessionTimeout: beyondHangMs,
      rebalanceTimeout: beyondHangMs,
    })
    const member: Member = { consumer, values: [], problems: [] }
    this.members.push(member)
    consumer.on("consumer.group_join", ({ payload }) => (member.joined = payload))
    consumer.on("consumer.crash", ({ payload }) => member.problems.push(payload.error.message))
    consumer.on("consumer.received_unsubscribed_topics", () => member.problems.push("unsubscribed topics"))
    await consumer.connect()
    await consumer.subscribe({ topics, fromBeginning: true })
    await consumer.run({ eachMessage: async ({ message }) => void member.values.push(String(message.value)) })
    return member
  }

  async close(): Promise<void> {
    await Promise.all(this.members.map(({ consumer }) => consumer.disconnect()))
  }
}

interface Scene {
  readonly group: Group
  readonly first: Kind
  readonly second: Kind
  readonly topics: readonly [string, string]
  /** Sends one message to each partition. */
  send(topic: string, prefix: string): Promise<unknown>
}

async function rollingDeployment({ group, first, second, topics: [topic], send }: Scene): Promise<void> {
  const what = `from ${first} to ${second}`
  const old = await group.join(first, [topic])
  await send(topic, "before")
  await until(`${what}: the old member reads`, () => old.values.length >= 4)
  const next = await group.join(second, [topic])
  await until(`${what}: both have partitions`, () => countOf(old, topic) === 2 && countOf(next, topic) === 2)
  expectEqual([old.joined?.isLeader, next.joined?.groupProtocol], [true, "RoundRobinAssigner"], what)
  await send(topic, "during")
  await until(`${what}: both read`, () => old.values.length >= 6 && next.values.length >= 2)
  await old.consumer.disconnect()
  await send(topic, "after")
  await until(`${what}: the new member reads all partitions`, () => next.values.length >= 6)
  const all = [...old.values, ...next.values]
  expectEqual([all.length, new Set(all).size, old.problems, next.problems], [12, 12, [], []], `${what}: messages`)
}

async function differentSubscriptions({ group, first, second, topics: [one, two], send }: Scene): Promise<void> {
  const what = `different subscriptions, ${first} leads`
  const leader = await group.join(first, [one])
  const other = await group.join(second, [two])
  await send(two, "two")
  // kafkajs assigns the leader's topics to all members, and no other topics.
  const expected = first === "kafkajs" ? [2, 0, 0, ["unsubscribed topics"]] : [4, 0, 4, []]
  await until(`${what}: the leader has joined again`, () => countOf(leader, one) === expected[0])
  expectEqual([countOf(leader, one), countOf(other, one), countOf(other, two), other.problems], expected, what)
  await leader.consumer.disconnect()
  await until(`${what}: the other member reads its topic`, () => other.values.length >= 4)
}

/** `modules`: the URL of each library. Returns the number of groups. */
export async function checkMixedGroups(
  context: CheckContext,
  modules: Readonly<Record<Kind, string>>,
): Promise<number> {
  const load = async (kind: Kind): Promise<Library.Kafka> => {
    const { Kafka, logLevel } = ((await import(modules[kind])) as { default: typeof Library }).default
    const limits = { connectionTimeout: hangMs, requestTimeout: beyondHangMs }
    return new Kafka({ clientId: kind, brokers: [context.bootstrap], logLevel: logLevel.NOTHING, ...limits })
  }
  const clients: Clients = { kafkajs: await load("kafkajs"), ottla: await load("ottla") }
  const [admin, producer] = [clients.ottla.admin(), clients.ottla.producer()]
  await Promise.all([admin.connect(), producer.connect()])
  const send: Scene["send"] = (topic, prefix) =>
    producer.send({ topic, messages: partitions.map((partition) => ({ partition, value: `${prefix} ${partition}` })) })
  const play = async (story: (scene: Scene) => Promise<void>, first: Kind, second: Kind): Promise<void> => {
    const name = context.topic(`${story.name}-${first}`)
    const topics = [`${name}-1`, `${name}-2`] as const
    await admin.createTopics({ topics: topics.map((topic) => ({ topic, numPartitions: partitions.length })) })
    // kafkajs fails if it subscribes to a topic that the broker does not know yet.
    await until("the topics exist", () => admin.fetchTopicMetadata({ topics: [...topics] }).then(Boolean, () => false))
    const group = new Group(clients, name)
    await story({ group, first, second, topics, send }).finally(() => group.close())
  }
  const plays = [rollingDeployment, differentSubscriptions].flatMap((story) => [
    play(story, "kafkajs", "ottla"),
    play(story, "ottla", "kafkajs"),
  ])
  await Promise.allSettled(plays)
  await Promise.all([admin.disconnect(), producer.disconnect()])
  return (await Promise.all(plays)).length
}
