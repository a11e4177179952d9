// Prints what programs get that replace an export of kafkajs, copy its objects or load its inner files.
const kafkajs = require("kafkajs")
const errors = require("kafkajs/src/errors")
const Encoder = require("kafkajs/src/protocol/encoder")

Object.assign(kafkajs, { Kafka: class Own extends kafkajs.Kafka {} })
const kafka = new Proxy(new kafkajs.Kafka({ brokers: [process.argv[2]], logLevel: 0 }), {})
const clients = [kafka.producer(), kafka.consumer({ groupId: "g" }), kafka.admin()]
const inner = new Encoder().writeInt8(-1).writeInt16(2).writeInt64("-3").writeBoolean(true).writeString(null)
const outer = new Encoder().writeBytes("é").writeArray([inner]).writeArray(["a"]).writeArray([7], "int32")
const members = clients.flatMap((client) => Object.keys(client).sort())
const results = [errors.KafkaJSError === kafkajs.KafkaJSError, outer.buffer.toString("hex"), outer.size()]
console.log(JSON.stringify({ members, results }))
