// Configuration: brokers that a function finds, timeouts, retries, and how much is logged.
import kafkajs from "kafkajs"

const { Kafka, logLevel } = kafkajs
const [bootstrap] = process.argv.slice(2)
let asked = 0
const kafka = new Kafka({
  clientId: "configured",
  brokers: async () => {
    asked++
    return [bootstrap]
  },
  connectionTimeout: 180_000,
  requestTimeout: 180_000,
  enforceRequestTimeout: false,
  retry: { initialRetryTime: 100, retries: 8 },
  logLevel: logLevel.ERROR,
})
const admin = kafka.admin()
console.log(asked)
await admin.connect()
console.log(asked > 0, (await admin.describeCluster()).brokers.length > 0)
await admin.disconnect()

const withoutTime = (write) => (line) => write(line.replace(/"timestamp":"[^"]+"/, '"timestamp":""'))
for (const name of ["info", "warn", "error"]) console[name] = withoutTime(console.log)
kafka.logger().info("below the level")
kafka.logger().error("as it is written", { attempt: 1 })
kafka.logger().setLogLevel(logLevel.WARN)
kafka.logger().warn("at the new level")
kafka.producer().logger().warn("of a producer")
kafka.consumer({ groupId: "g" }).logger().info("below the level")
