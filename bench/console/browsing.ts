/** Measures pages of the console in Chromium. The times are taken in the page. */
import type { Browser, Page } from "playwright-core"
import { settled } from "../../src/services/console/browser/fixtures/chromium.js"

const viewport = { width: 1400, height: 900 }

/** Resolves with the time of the first frame in which the page has a title and waits for no data. */
const untilShown = `new Promise((resolve) => {
  const check = () => document.querySelector("h1") && !document.querySelector("[aria-busy=true]")
    ? resolve(performance.now())
    : requestAnimationFrame(check)
  requestAnimationFrame(check)
})`

export async function openPage(browser: Browser, address: string): Promise<Page> {
  const page = await browser.newPage({ viewport })
  await page.goto(address)
  await settled(page)
  return page
}

/** The browser's cache is empty. `bytes` are those on the network, with headers and calls. */
export async function firstPage(browser: Browser, url: string): Promise<{ ms: number; bytes: number }> {
  const page = await browser.newPage({ viewport })
  await page.goto(url, { waitUntil: "commit" })
  const ms = await page.evaluate<number>(untilShown)
  const bytes = await page.evaluate<number>(
    "performance.getEntries().reduce((sum, { transferSize = 0 }) => sum + transferSize, 0)",
  )
  await page.close()
  return { ms, bytes }
}

/** From following a link until the page has its data. The page has no results of earlier calls. */
export async function otherPageMs(page: Page, url: string, place: string): Promise<number> {
  await page.goto("about:blank")
  await page.goto(`${url}/#/none`)
  await settled(page)
  return page.evaluate<number>(`new Promise((resolve) => {
    const beganMs = performance.now()
    addEventListener("hashchange", () => ${untilShown}.then((ms) => resolve(ms - beganMs)), { once: true })
    location.hash = ${JSON.stringify(`#/${place}`)}
  })`)
}

export async function searchMs(page: Page, url: string, place: string): Promise<number> {
  const firstMs = await otherPageMs(page, url, place)
  const beganMs = performance.now()
  await page.getByText("100 %, finished").waitFor({ timeout: 300_000 })
  return firstMs + performance.now() - beganMs
}

/** Opens the first record of the list beside it. */
export async function openRecord(page: Page): Promise<void> {
  await page.locator(".record-list tbody a").first().click()
  await page.locator(".record-panel .record-content").first().waitFor()
}

/** From the key for the next record until the open panel has its data. */
export const nextRecordMs = (page: Page): Promise<number> =>
  page.evaluate<number>(`(async () => {
    const title = () => document.querySelector(".record-panel h2").textContent
    const [before, beganMs] = [title(), performance.now()]
    document.body.dispatchEvent(new KeyboardEvent("keydown", { key: "j", bubbles: true }))
    while (title() === before || document.querySelector("[aria-busy=true]")) await new Promise(requestAnimationFrame)
    return performance.now() - beganMs
  })()`)

/** Scrolls the first table by 100 pixels in each frame for 3 s. The screen has 60 frames per second. */
export const framesPerSecond = (page: Page): Promise<number> =>
  page.evaluate<number>(`new Promise((resolve) => {
    const table = document.querySelector(".rows")
    const beganMs = performance.now()
    let frames = 0
    const step = () => {
      table.scrollTop += 100
      const ms = performance.now() - beganMs
      ms < 3000 ? (frames++, requestAnimationFrame(step)) : resolve((frames * 1000) / ms)
    }
    requestAnimationFrame(step)
  })`)
