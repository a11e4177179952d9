/**
 * Runs one NestJS application twice, with kafkajs and with `ottla/compat/kafkajs`. Both runs must print the same.
 *
 * The application is `kafkajs-nest-application.cjs`.
 */
import { copyFileSync } from "node:fs"
import { join } from "node:path"
import { hangMs } from "../../verify/harness/until.js"
import type { CheckContext } from "../check.js"
import { expectEqual, npmPackages, repository, runOk } from "../work.js"

const packages = [
  "kafkajs@2.2.4",
  "@nestjs/common@12.9.0",
  "@nestjs/core@12.9.0",
  "@nestjs/microservices@12.9.0",
  "reflect-metadata@0.2.2",
  "rxjs@7.8.2",
]

/** Returns the number of compared steps. */
export async function compareNest({ bootstrap, topic }: CheckContext): Promise<number> {
  const directory = await npmPackages("nest", packages)
  const program = join(directory, "application.cjs")
  copyFileSync(join(repository, "compat/clients/kafkajs-nest-application.cjs"), program)
  const printed = async (kind: string, library: string): Promise<string[]> => {
    const args = [program, bootstrap, topic(`nest-${kind}`), library, String(hangMs)]
    const env = { KAFKAJS_NO_PARTITIONER_WARNING: "1" }
    // The limit of the application ends first, because its error names the step.
    return (await runOk(process.execPath, args, { timeoutMs: 2 * hangMs, env })).trim().split("\n")
  }
  const [theirs, ours] = await Promise.all([
    printed("kafkajs", "kafkajs"),
    printed("ottla", join(repository, "dist/kafkajs.mjs")),
  ])
  for (const [line, text] of theirs.entries()) expectEqual(ours[line], text, `NestJS, line ${line + 1}`)
  expectEqual(ours.length, theirs.length, "NestJS: lines")
  return theirs.length
}
