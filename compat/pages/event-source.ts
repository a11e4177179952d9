/**
 * Reads server-sent events as a browser's EventSource does, cheaply enough for thousands of pages in one process.
 *
 * It connects again after the end of a response or a failed connection, and gives up after an error status.
 */
import { type ClientRequest, get, type IncomingMessage } from "node:http"

/** Browsers wait about 3 s. */
const retryMs = 200

export class EventSource extends EventTarget {
  /** The responses that were event streams. */
  streams = 0
  /** The response after which it has given up. */
  refusal: string | undefined
  lastEventId: string | undefined
  #request: ClientRequest | undefined
  #timer: NodeJS.Timeout | undefined

  /** `nextUrl` is called for each connection, and so plays the load balancer. */
  constructor(private readonly nextUrl: () => string) {
    super()
    this.#connect()
  }

  /** Loses the connection with the events that are on their way, and returns after this time. */
  drop(awayMs: number): void {
    this.close()
    if (this.refusal === undefined) this.#timer = setTimeout(() => this.#connect(), awayMs)
  }

  close(): void {
    clearTimeout(this.#timer)
    this.#request?.destroy()
    this.#request = undefined
  }

  #connect(): void {
    const headers = { accept: "text/event-stream", ...(this.lastEventId && { "last-event-id": this.lastEventId }) }
    const request = get(this.nextUrl(), { headers, agent: false })
    const retry = (): void => {
      if (this.#request === request) this.drop(retryMs)
    }
    this.#request = request
    request.on("error", retry).on("response", (response) => {
      response.setEncoding("utf8").on("error", retry).on("end", retry)
      if (response.statusCode === 200) this.#read(request, response)
      else {
        this.refusal = `status ${response.statusCode} `
        response.on("data", (text: string) => (this.refusal += text))
      }
    })
  }

  #read(request: ClientRequest, response: IncomingMessage): void {
    this.streams++
    let rest = ""
    response.on("data", (text: string) => {
      const events = (rest + text).split("\n\n")
      rest = events.pop()!
      for (const event of events) if (this.#request === request) this.#dispatch(event)
    })
  }

  #dispatch(text: string): void {
    const field = (name: string): string | undefined =>
      text
        .split("\n")
        .find((line) => line.startsWith(`${name}: `))
        ?.slice(name.length + 2)
    this.lastEventId = field("id") ?? this.lastEventId
    const data = field("data")
    if (data !== undefined) this.dispatchEvent(new MessageEvent(field("event") ?? "message", { data }))
  }
}
