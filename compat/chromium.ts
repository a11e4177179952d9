/** Starts the machine's Chromium for a check. It resolves the names `*.test` to this machine, and no others. */
import { createRequire } from "node:module"
import { join } from "node:path"
import { npmPackages, pathOf } from "./work.js"

/** The used parts of playwright-core. */
export interface Page {
  goto(url: string): Promise<{ status(): number }>
  evaluate<T>(expression: string): Promise<T>
  fill(selector: string, text: string): Promise<void>
  click(selector: string): Promise<void>
  on(event: "response", listener: (response: { status(): number }) => void): void
}
export interface Browser {
  newPage(): Promise<Page>
  close(): Promise<void>
}

export const playwright = "playwright-core@1.66.1"
const flags = [
  ...["--disable-gpu", "--disable-quic", "--disable-background-networking", "--no-proxy-server"],
  "--host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND",
]

/** Errors: Skip. */
export async function launchChromium(): Promise<Browser> {
  const executablePath = await pathOf("chromium", "chromium-browser")
  const { chromium } = createRequire(join(await npmPackages("playwright", [playwright]), "/"))("playwright-core") as {
    chromium: { launch(options: object): Promise<Browser> }
  }
  return chromium.launch({ executablePath, args: flags })
}
