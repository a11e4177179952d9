/**
 * An order service: accepts orders within a time limit, and marks them as paid when their payments arrive.
 *
 * The customer is the key, so the orders of one customer stay in order. After a restart the service continues after the
 * last commit, and has forgotten earlier payments. A payment may arrive twice, which has no further effect.
 */
import { type Client, type ClientError, json, type Producer, string, topic } from "ottla/client"

export interface Order {
  readonly id: string
  readonly customer: string
  readonly cents: number
}

export interface Payment {
  readonly orderId: string
}

export const orders = topic("orders", { key: string, value: json<Order>() })
export const payments = topic("payments", { key: string, value: json<Payment>() })

export class OrderService {
  readonly #paid = new Set<string>()
  readonly #producer: Producer

  constructor(private readonly client: Client) {
    this.#producer = client.producer({ deliveryTimeout: "2s" })
  }

  /**
   * Resolves within two seconds, or when `signal` aborts. After "not placed", the customer can order again. After
   * "unknown", a second order could be a duplicate.
   */
  async place(order: Order, signal?: AbortSignal): Promise<"placed" | "not placed" | "unknown"> {
    try {
      await orders.send(this.#producer, { key: order.customer, value: order }, { signal })
      return "placed"
    } catch (error) {
      return (error as ClientError).stored === "no" ? "not placed" : "unknown"
    }
  }

  isPaid(orderId: string): boolean {
    return this.#paid.has(orderId)
  }

  /** Processes payments until `signal` aborts. */
  async followPayments(signal: AbortSignal): Promise<void> {
    await using consumer = this.client.consumer({
      group: "order-service",
      groupProtocol: "consumer",
      topics: [payments],
      from: "earliest",
    })
    await consumer.run(
      ({ value }) => {
        if (value !== null) this.#paid.add(value.orderId)
      },
      { order: "key", signal },
    )
  }
}
