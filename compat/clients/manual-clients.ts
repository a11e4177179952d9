/**
 * Runs the examples for Kafka clients in docs/getting-started.md. Only the address is replaced, and the console
 * consumer gets a limit on the number of records.
 */
import { readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Check } from "../check.js"
import { kafkaScripts } from "../kafka.js"
import { expect, npmPackages, onPath, repository, runOk, Skip } from "../work.js"

const readmeAddress = "127.0.0.1:9092"

/** Returns the code blocks in `language` from the section "Clients of Kafka". */
function blocks(language: string, bootstrap: string): string[] {
  const page = readFileSync(join(repository, "docs/getting-started.md"), "utf8")
  const section = /## Clients of Kafka\n([\s\S]*)/.exec(page)?.[1] ?? ""
  return [...section.matchAll(new RegExp(`\`\`\`${language}\n([\\s\\S]*?)\`\`\``, "g"))].map((block) =>
    block[1]!.replaceAll(readmeAddress, bootstrap),
  )
}

function block(language: string, word: string, bootstrap: string): string {
  const found = blocks(language, bootstrap).find((text) => text.includes(word))
  expect(found !== undefined, `docs/getting-started.md has no ${language} block with ${word}`)
  return found
}

export const readmeChecks: readonly Check[] = [
  {
    name: "readme-kcat",
    about: "kcat as in docs/getting-started.md",
    async run({ bootstrap }) {
      if (!onPath("kcat")) throw new Skip("kcat is not on PATH")
      const output = await runOk("sh", ["-euc", block("sh", "kcat", bootstrap)])
      expect(output.includes("hello world\n"), `expected "hello world", got ${output}`)
      return undefined
    },
  },
  {
    name: "readme-kafkajs",
    about: "kafkajs as in docs/getting-started.md",
    async run({ bootstrap }) {
      const directory = await npmPackages("npm", ["kafkajs@2.2.4", "@platformatic/kafka@2.20.0"])
      const program = join(directory, "readme.mjs")
      writeFileSync(program, block("js", "kafkajs", bootstrap))
      try {
        await runOk(process.execPath, [program], { cwd: directory })
      } finally {
        rmSync(program)
      }
      return undefined
    },
  },
  {
    name: "readme-kafka-console",
    about: "Kafka's console tools as in docs/getting-started.md",
    async run({ bootstrap }) {
      const path = `${join(await kafkaScripts(), "bin")}:${process.env.PATH}`
      const [produce, consume] = block("sh", "kafka-console", bootstrap).trim().split("\n") as [string, string]
      await runOk("sh", ["-euc", produce], { env: { PATH: path }, input: "from the console\n" })
      const output = await runOk("sh", ["-euc", `${consume} --max-messages 1`], { env: { PATH: path } })
      expect(output.trim() !== "", "the console consumer printed nothing")
      return undefined
    },
  },
]
