/** Writes and reads records with `@kafkajs/confluent-schema-registry`. */
import { load, schemasOf, serve, url } from "./commands.mjs"

const { SchemaRegistry } = load("@kafkajs/confluent-schema-registry")
const registry = new SchemaRegistry({ host: url }, { PROTOBUF: { messageName: "Order" } })
// The name of the message applies to every schema that a client registers.
const forCustomers = new SchemaRegistry({ host: url })

await serve({
  async write(format, topic, folder, value) {
    const { schemaType: type, customer, order, reference } = schemasOf(format, folder)
    await forCustomers.register({ type, schema: customer }, { subject: reference.subject })
    const { id } = await registry.register(
      { type, schema: order, references: [reference] },
      { subject: `${topic}-value` },
    )
    return registry.encode(id, value)
  },
  read: (_format, _topic, record) => registry.decode(record),
  describe: (error) => `${error.name} ${error.status}: ${error.message}`,
})
