/** `npm run bench -- large-cluster`: reads the options, and measures a large simulated cluster. */
import { parseArgs } from "node:util"
import { planOf, runLarge, usage } from "./command.js"

function fail(message: string): never {
  process.stderr.write(`${message}\n${usage}`)
  process.exit(2)
}

const text = { type: "string" } as const
const { values } = parseArgs({
  options: {
    seed: { ...text, default: "1" },
    brokers: text,
    scenario: text,
    restarts: text,
    set: { ...text, multiple: true },
    write: { type: "boolean" },
    help: { type: "boolean" },
  },
})
if (!/^\d+$/.test(values.seed)) fail(`--seed: "${values.seed}" is not a number`)
if (values.help) process.stdout.write(usage)
else if (!(await runLarge(planOf(values, fail), Number(values.seed)))) process.exitCode = 1
