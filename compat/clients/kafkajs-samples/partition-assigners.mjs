// From kafkajs's documentation, "Consuming Messages": a custom partition assigner, here one that wraps the default.
import kafkajs from "kafkajs"

const { AssignerProtocol, Kafka, PartitionAssigners, logLevel } = kafkajs
const [bootstrap, topic] = process.argv.slice(2)
const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING })
const admin = kafka.admin()
await admin.connect()
await admin.createTopics({ topics: [{ topic, numPartitions: 3 }] })

const wrapped = ({ cluster, groupId, logger }) => {
  const inner = PartitionAssigners.roundRobin({ cluster, groupId, logger })
  console.log(groupId.startsWith(topic), typeof logger.info, inner.name, inner.version)
  console.log(inner.protocol({ topics: ["a", "b"] }).metadata.toString("hex"))
  return {
    ...inner,
    name: "Wrapped",
    protocol({ topics }) {
      const metadata = AssignerProtocol.MemberMetadata.encode({ version: 1, topics, userData: Buffer.from("zone a") })
      return { name: this.name, metadata }
    },
    async assign({ members, topics }) {
      console.log(members.map((each) => String(AssignerProtocol.MemberMetadata.decode(each.memberMetadata).userData)))
      const partitions = cluster.findTopicPartitionMetadata(topic)
      console.log(partitions.map(({ partitionId, replicas }) => [partitionId, replicas.length]).sort())
      console.log(Object.values(cluster.findLeaderForPartitions(topic, [1])))
      const offsets = await cluster.fetchTopicsOffset([{ topic, partitions: [{ partition: 1 }], fromBeginning: true }])
      console.log(offsets[0].partitions)
      const four = await inner.assign({ members: [..."dcba"].map((memberId) => ({ memberId })), topics })
      console.log(four.map(({ memberId }) => memberId))
      return inner.assign({ members, topics })
    },
  }
}

for (const [name, config] of Object.entries({ custom: { partitionAssigners: [wrapped] }, default: {} })) {
  const consumer = kafka.consumer({ groupId: `${topic}-${name}`, maxWaitTimeInMs: 100, ...config })
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) =>
    console.log(payload.groupProtocol, payload.memberAssignment[topic].sort()),
  )
  await consumer.connect()
  await consumer.subscribe({ topic })
  await consumer.run({ eachMessage: async () => {} })
  console.log((await consumer.describeGroup()).protocol)
  await consumer.disconnect()
}
await admin.disconnect()
