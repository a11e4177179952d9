/** Writes and reads records with `schema()` of Ottla's client. The second argument is the URL of its module. */
import { schemasOf, serve, url } from "./commands.mjs"

const { SchemaRegistry, schema } = await import(process.argv[3])
const registry = new SchemaRegistry(url)

await serve({
  async write(format, topic, folder, value) {
    const { schemaType, customer, order, reference } = schemasOf(format, folder)
    await registry.register(reference.subject, { schemaType, schema: customer })
    const messageName = format === "protobuf" ? "Order" : undefined
    const subject = `${topic}-value`
    return schema({ registry, subject, [format]: order, references: [reference], messageName }).encode(value)
  },
  read: (_format, topic, record) => schema({ registry, subject: `${topic}-value` }).decode(record),
  describe: (error) => `${error.name} ${error.code}: ${error.message}`,
})
