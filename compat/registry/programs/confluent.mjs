/** Writes and reads records with the serializers of `@confluentinc/schemaregistry`. */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { load, schemasOf, serve, url } from "./commands.mjs"

const confluent = load("@confluentinc/schemaregistry")
const { createFileRegistry, createMutableRegistry, fromBinary, fromJson } = load("@bufbuild/protobuf")
const { FileDescriptorSetSchema } = load("@bufbuild/protobuf/wkt")

const client = new confluent.SchemaRegistryClient({ baseURLs: [url] })
const part = confluent.SerdeType.VALUE
const prefixes = { avro: "Avro", json: "Json", protobuf: "Protobuf" }

function writeProtobuf(topic, folder, value) {
  const files = createFileRegistry(fromBinary(FileDescriptorSetSchema, readFileSync(join(folder, "order.binpb"))))
  const settings = { autoRegisterSchemas: true, registry: createMutableRegistry(files) }
  const serializer = new confluent.ProtobufSerializer(client, part, settings)
  return serializer.serialize(topic, fromJson(files.getMessage("shop.Order"), value))
}

await serve({
  async write(format, topic, folder, value) {
    if (format === "protobuf") return writeProtobuf(topic, folder, value)
    const { schemaType, customer, order, reference } = schemasOf(format, folder)
    await client.register(reference.subject, { schemaType, schema: customer })
    await client.register(`${topic}-value`, { schemaType, schema: order, references: [reference] })
    const Serializer = confluent[`${prefixes[format]}Serializer`]
    return new Serializer(client, part, { useLatestVersion: true, validate: true }).serialize(topic, value)
  },
  read(format, topic, record) {
    const Deserializer = confluent[`${prefixes[format]}Deserializer`]
    return new Deserializer(client, part, { validate: true }).deserialize(topic, record)
  },
  describe: (error) => `${error.constructor.name} ${error.status}: ${error.message}`,
})
