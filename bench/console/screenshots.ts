/** `npm run bench -- screenshots [-- SECONDS]`: writes the pictures in docs/images, after a load of this duration. */
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"
import type { Page } from "playwright-core"
import { launchChromium, settled } from "../../src/services/console/browser/fixtures/chromium.js"
import { startBroker } from "../../src/services/console/browser/fixtures/servers.js"
import { runShop } from "./shop.js"

const pictures = [
  { name: "overview", place: "", colorScheme: "light" },
  { name: "records", place: "topics/orders", colorScheme: "light" },
  { name: "group", place: "groups/shipping", colorScheme: "dark" },
  { name: "schema", place: "schemas/orders-value?tab=difference", colorScheme: "light" },
] as const
/** Time for the calls that follow the first one of a page. */
const completeMs = 3000

/** Opens the first record of the list beside it. */
async function openRecord(page: Page): Promise<void> {
  await page.locator(".record-list tbody a").first().click()
  await page.locator(".record-panel .record-content").first().waitFor()
}

const [broker, browser] = await Promise.all([startBroker(), launchChromium()])
try {
  const stop = await runShop(broker.bootstrap, broker.url)
  await pause(Number(process.argv[2] ?? 300) * 1000)
  for (const { name, place, colorScheme } of pictures) {
    const page = await browser.newPage({ viewport: { width: 1200, height: 760 }, colorScheme, timezoneId: "UTC" })
    await page.goto(`${broker.url}/#/${place}`)
    await settled(page)
    if (name === "records") await openRecord(page)
    await pause(completeMs)
    await page.screenshot({ path: join("docs", "images", `console-${name}.png`) })
    await page.close()
  }
  await stop()
} finally {
  await Promise.all([browser.close(), broker.stop()])
}
