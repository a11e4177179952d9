/** Runs Prometheus on the loopback address, with rules and targets, and queries it. */
import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { expect, freePort, onPath, run, runOk, Skip, start, tail, temporaryDirectory, workDirectory } from "../work.js"

/** Errors: Skip. */
async function program(): Promise<string> {
  if (onPath("prometheus")) return "prometheus"
  const home = join(workDirectory, "prometheus")
  const path = join(home, "usr/bin/prometheus")
  if (existsSync(path)) return path
  if (!onPath("apt-get")) throw new Skip("prometheus is missing")
  const cwd = temporaryDirectory("package")
  const { code, stderr } = await run("apt-get", ["download", "prometheus"], { cwd })
  if (code !== 0) throw new Skip(`apt-get could not download prometheus: ${tail(stderr, 2)}`)
  mkdirSync(home, { recursive: true })
  await runOk("dpkg", ["-x", readdirSync(cwd)[0]!, home], { cwd })
  return path
}

type Labels = Readonly<Record<string, string>>

export class Prometheus {
  private constructor(
    readonly process: RunningTool,
    private readonly address: string,
  ) {}

  static async start(rules: string, targets: readonly string[], runners: readonly string[]): Promise<Prometheus> {
    const cwd = temporaryDirectory("prometheus")
    const config = {
      global: { scrape_interval: "3s", evaluation_interval: "1s" },
      rule_files: ["rules.yml"],
      scrape_configs: [
        { job_name: "cluster", static_configs: [{ targets }] },
        { job_name: "runners", static_configs: [{ targets: runners }] },
      ],
    }
    writeFileSync(join(cwd, "rules.yml"), rules)
    writeFileSync(join(cwd, "config.yml"), JSON.stringify(config))
    const address = `127.0.0.1:${await freePort()}`
    const args = ["--config.file=config.yml", "--storage.tsdb.path=data", `--web.listen-address=${address}`]
    const process = new RunningTool("Prometheus", start(await program(), args, { cwd }))
    await process.printed(/Server is ready/)
    return new Prometheus(process, address)
  }

  /** Returns the labels of the resulting series. Throws if the expression is not valid. */
  async query(query: string): Promise<Labels[]> {
    const response = await fetch(`http://${this.address}/api/v1/query?${new URLSearchParams({ query })}`)
    const { data, error } = (await response.json()) as { data?: { result: { metric: Labels }[] }; error?: string }
    expect(data !== undefined, `${query}: ${error}`)
    return data.result.map(({ metric }) => metric)
  }
}
