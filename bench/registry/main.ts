/**
 * `npm run bench -- registry`: measures the schema registry and the codec of the client, and writes the section in
 * bench/RESULTS.md. `--no-write` keeps the page.
 */
import { mkdirSync } from "node:fs"
import { join } from "node:path"
import { machineLine } from "../../verify/harness/machine.js"
import { writeSection } from "../../verify/harness/page.js"
import { Processes } from "../processes.js"
import { codecTable } from "./codecs.js"
import { runs, serverTable, startBroker } from "./server.js"

const root = process.cwd()
const work = join(root, "bench", ".work", "registry")
mkdirSync(work, { recursive: true })
const processes = new Processes()

const server = await serverTable(processes, root, work)
const broker = await startBroker(root, work, true)
const codecs = await codecTable(processes, work, broker.url).finally(() => broker.kill())

const text = `\`npm run bench -- registry\` measures one broker with its registry. Clients run on the same machine. Figures are medians of ${runs} runs.

${machineLine(work)}, ${new Date().toISOString().slice(0, 10)}.

${server}

One record with 10 fields is encoded and decoded again, after the schema is cached. The clients run alternately in one process. The library alone is avsc, ajv with \`JSON\` in both directions, and protobufjs with \`verify\` and \`toObject\`.

${codecs}
`
process.stdout.write(text)
if (!process.argv.includes("--no-write")) writeSection(root, "Schema registry", text)
