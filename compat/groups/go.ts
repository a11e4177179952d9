/**
 * Prepares the client libraries for Go for the group checks: builds their program and returns the command that starts
 * it.
 *
 * There is one program for all libraries, and its first argument is the library. The versions of the libraries are
 * defined here. `goProgram` also builds the programs of other checks.
 */
import { copyFileSync, mkdirSync, readdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { installer, onPath, run, runOk, Skip, tail, workDirectory } from "../work.js"
import { membersDirectory } from "./javascript.js"
import type { GroupClient } from "./scenarios.js"

export const modules = {
  "github.com/twmb/franz-go": "v1.22.6",
  "github.com/IBM/sarama": "v1.63.0",
  "github.com/segmentio/kafka-go": "v0.4.51",
}

/** Builds the program in the folder `sources` and returns its path. Errors: `Skip`. */
export const goProgram = installer(
  async (name: string, sources: string, required: Readonly<Record<string, string>> = modules): Promise<string> => {
    if (!onPath("go")) throw new Skip("go is missing")
    const home = join(workDirectory, name)
    mkdirSync(home, { recursive: true })
    for (const file of readdirSync(sources)) copyFileSync(join(sources, file), join(home, file))
    const requirements = Object.entries(required).map(([module, version]) => `require ${module} ${version}\n`)
    writeFileSync(join(home, "go.mod"), `module compat/program\n\ngo 1.27\n\n${requirements.join("")}`)
    const options = { cwd: home, timeoutMs: 900_000 }
    const tidied = await run("go", ["mod", "tidy"], options)
    if (tidied.code !== 0) throw new Skip(`go could not fetch the clients: ${tail(tidied.stderr, 1)}`)
    const program = join(home, "program")
    await runOk("go", ["build", "-o", program, "."], options)
    return program
  },
)

const withClient = (name: string) => async () => {
  const command = await goProgram("go-member", join(membersDirectory, "go"))
  return (args: readonly string[]) => ({ command, args: [name, ...args] })
}

export const goClients: readonly GroupClient[] = [
  {
    name: "franz-go",
    about: `franz-go ${modules["github.com/twmb/franz-go"]}`,
    protocols: ["classic", "classic cooperative", "consumer"],
    prepare: withClient("franz-go"),
  },
  {
    name: "sarama",
    about: `sarama ${modules["github.com/IBM/sarama"]}`,
    protocols: ["classic"],
    prepare: withClient("sarama"),
  },
  {
    name: "kafka-go",
    about: `segmentio/kafka-go ${modules["github.com/segmentio/kafka-go"]}`,
    protocols: ["classic"],
    prepare: withClient("kafka-go"),
  },
]
