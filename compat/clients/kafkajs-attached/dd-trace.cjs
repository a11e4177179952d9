// Prints the spans and headers of dd-trace. Its agent is a mock in this process, and its other reports are off.
const { createServer } = require("node:http")
const { decode } = require("@msgpack/msgpack")

const off = ["INSTRUMENTATION_TELEMETRY", "REMOTE_CONFIGURATION", "CRASHTRACKING", "RUNTIME_METRICS", "PROFILING"]
for (const name of off) process.env[`DD_${name}_ENABLED`] = "false"

const all = []
const agent = createServer(async (request, response) => {
  const body = Buffer.concat(await request.toArray())
  if (request.url.endsWith("/traces")) all.push(...decode(body, { useBigInt64: true }).flat())
  response.setHeader("connection", "close").end("{}")
})

agent.listen(0, "127.0.0.1", async () => {
  const { port } = agent.address()
  const url = `http://127.0.0.1:${port}`
  const dogstatsd = { hostname: "127.0.0.1", port }
  require("dd-trace").init({ url, dogstatsd, flushInterval: 0, plugins: false, startupLogs: false }).use("kafkajs")
  const headers = await require("./traffic.cjs")(require("kafkajs"))
  agent.unref()
  process.on("exit", () => {
    all.sort((a, b) => Number(a.start - b.start))
    const spans = all.map(({ name, resource, meta, metrics, parent_id }) => ({
      name,
      resource,
      tags: Object.entries({ ...meta, ...metrics }).filter(([tag]) => /^(kafka|messaging)/.test(tag)),
      parent: all.findIndex(({ span_id }) => span_id === parent_id),
    }))
    console.log(JSON.stringify({ spans, headers }))
  })
})
