/** Runs a server of event streams as a process, which can be killed and started again on its port. */
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { repository, start } from "../work.js"

const applicationFile = fileURLToPath(new URL("./application.js", import.meta.url))

export class Instance {
  #tool: RunningTool | undefined

  private constructor(
    readonly name: string,
    private readonly port: number,
    private readonly args: readonly string[],
    /** With a query, to which the key is added. */
    private readonly streamPath: string,
  ) {}

  static application(bootstrap: string, topic: string, port: number, form: "node" | "response"): Instance {
    return new Instance(
      `the instance "${form}"`,
      port,
      [applicationFile, bootstrap, topic, `${port}`, form],
      "/events?",
    )
  }

  static gateway(bootstrap: string, topic: string, port: number): Instance {
    const options = ["--bootstrap-server", bootstrap, "--listen", `127.0.0.1:${port}`]
    const args = [join(repository, "dist/ottla.js"), "gateway", ...options]
    return new Instance("the gateway", port, args, `/topics/${topic}/stream?value=text&`)
  }

  streamUrl(key: string): string {
    return `http://127.0.0.1:${this.port}${this.streamPath}key=${key}`
  }

  async start(): Promise<void> {
    this.#tool = new RunningTool(this.name, start(process.execPath, this.args))
    await this.#tool.until("it responds", () => fetch(`http://127.0.0.1:${this.port}`).then(Boolean, () => false))
  }

  /** Throws if the process has ended by itself. */
  expectAlive(): void {
    this.#tool?.expectAlive()
  }

  async kill(): Promise<void> {
    await this.#tool?.kill()
  }
}
