/** Runs the commands of README.md for the programs in JavaScript. */
import { readFileSync } from "node:fs"
import { createRequire } from "node:module"
import { join } from "node:path"

export const url = process.argv[2]

/** Loads a package that is installed in the working directory. */
export const load = createRequire(join(process.cwd(), "package.json"))

const files = {
  avro: ["avsc", "shop.Customer"],
  json: ["json", "customer.json"],
  protobuf: ["proto", "customer.proto"],
}

export function schemasOf(format, folder) {
  const [extension, name] = files[format]
  const [customer, order] = ["customer", "order"].map((file) =>
    readFileSync(join(folder, `${file}.${extension}`), "utf8"),
  )
  const reference = { name, subject: `customer.${extension}`, version: 1 }
  return { schemaType: format.toUpperCase(), customer, order, reference }
}

export async function serve({ write, read, describe }) {
  for (const line of readFileSync(0, "utf8").trimEnd().split("\n")) {
    const [command, format, topic, folder, data] = line.split("\t")
    try {
      const result =
        command === "write"
          ? Buffer.from(await write(format, topic, folder, JSON.parse(data))).toString("hex")
          : JSON.stringify(await read(format, topic, Buffer.from(data, "hex")))
      console.log(`ok\t${result}`)
    } catch (error) {
      console.log(`error\t${describe(error).replaceAll("\n", " ")}`)
    }
  }
}
