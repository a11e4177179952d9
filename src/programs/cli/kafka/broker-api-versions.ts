/**
 * `kafka-broker-api-versions.sh`: prints the API versions that each broker supports.
 *
 * Connects to each broker separately, because brokers may support different versions.
 */
import { apiName } from "../../../core/protocol/api-names.js"
import { apis } from "../../../core/protocol/messages/index.js"
import { CommandError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import type { Session } from "../../command/session.js"
import { askVersions } from "./ask-versions.js"
import { readOptions } from "./options.js"
import { print, withCluster } from "./tool.js"

export async function brokerApiVersions(args: readonly string[], io: Io): Promise<number> {
  return withCluster(io, readOptions({}, args), printApiVersions)
}

export async function printApiVersions({ admin, io }: Session): Promise<undefined> {
  for (const { id, host, port, rack, isFenced } of (await admin.describeCluster()).brokers) {
    const broker = `${host}:${port} (id: ${id} rack: ${rack} isFenced: ${isFenced})`
    const answer = await askVersions(admin, { host, port }).catch((error: unknown) => {
      if (error instanceof CommandError) return error
      throw error
    })
    // As in Kafka's tool, the other brokers are printed, and the exit code is 0.
    if (answer instanceof CommandError) {
      print(io, `${broker} -> ERROR: ${answer.message}`)
      continue
    }
    const lines = answer.apiKeys
      .toSorted((a, b) => a.apiKey - b.apiKey)
      .map(({ apiKey, minVersion, maxVersion }) => {
        const own = apis.find(({ key }) => key === apiKey)
        const usable = own === undefined ? -1 : Math.min(own.maxVersion, maxVersion)
        const isUsable = own !== undefined && usable >= Math.max(own.minVersion, minVersion)
        const name = `${apiName(apiKey) ?? "UNKNOWN"}(${apiKey})`
        const range = minVersion === maxVersion ? `${minVersion}` : `${minVersion} to ${maxVersion}`
        return `\t${name}: ${range} [usable: ${isUsable ? usable : "UNSUPPORTED"}]`
      })
    print(io, `${broker} -> (`)
    print(io, `${lines.join(",\n")}\n)`)
  }
  return undefined
}
