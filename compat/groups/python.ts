/**
 * Prepares the client libraries for Python for the group checks: installs them and returns the commands that start
 * their programs.
 *
 * The versions are defined here. The virtual environment is the one of `clients/kafka-python.ts`.
 */
import { join } from "node:path"
import { pythonWith } from "../clients/kafka-python.js"
import { membersDirectory } from "./javascript.js"
import type { GroupClient } from "./scenarios.js"

const python = (program: string, command: string) => (args: readonly string[]) => ({
  command,
  args: ["-u", join(membersDirectory, program), ...args],
  env: { PYTHONDONTWRITEBYTECODE: "1" },
})

export const pythonClients: readonly GroupClient[] = [
  {
    name: "kafka-python",
    about: "kafka-python 3.0.13",
    protocols: ["classic"],
    prepare: async () => python("kafka_python.py", await pythonWith("kafka", "kafka-python==3.0.13")),
  },
  {
    name: "confluent-kafka-python",
    about: "confluent-kafka 2.16.2",
    protocols: ["classic", "classic cooperative", "consumer"],
    prepare: async () =>
      python("confluent_kafka_python.py", await pythonWith("confluent_kafka", "confluent-kafka==2.16.2")),
  },
]
