import { createBroker } from "ottla/testing"
import { expect, test, vi } from "vitest"
import { cancelReminder, openDatabase, placeOrder } from "./database.js"
import { createTopics } from "./topics.js"
import { createWorkers } from "./workers.js"

const order = { id: "7", email: "ann@example.com", item: "tea", placedAt: new Date("2030-01-01T12:00Z") }

test("an order is confirmed at once, and its reminder follows after the delay", async () => {
  await using broker = await createBroker({ clock: "manual", now: order.placedAt })
  const client = broker.client()
  await createTopics(client)
  const { store } = await openDatabase(client)
  const sendMail = vi.fn(async () => {})
  void createWorkers(client, store, { sendMail, reminderDelay: "1h" }).run()

  await placeOrder(store, order)
  await broker.until.groupLag("confirmations")
  await broker.clock.advance("59m")
  expect(sendMail).toHaveBeenCalledExactlyOnceWith({ to: order.email, subject: "We have your order 7" })

  await broker.clock.advance("1m")
  await broker.until.groupLag("reminders")
  expect(sendMail).toHaveBeenCalledTimes(2)
  expect(sendMail).toHaveBeenLastCalledWith({ to: order.email, subject: "Please rate your order 7" })
})

test("a cancelled reminder is not sent, and each day has a report", async () => {
  await using broker = await createBroker({ clock: "manual", now: order.placedAt })
  const client = broker.client()
  await createTopics(client)
  const { store } = await openDatabase(client)
  const subjects: string[] = []
  const sendMail = async ({ subject }: { subject: string }) => void subjects.push(subject)
  void createWorkers(client, store, { sendMail, reminderDelay: "1h" }).run()

  await placeOrder(store, order)
  await broker.until.groupLag("confirmations")
  await cancelReminder(store, order.id)
  await broker.clock.advance("2 days")
  expect(subjects).toEqual(["We have your order 7", "Orders of the last day: 1", "Orders of the last day: 0"])
})

test("an order that cannot be confirmed becomes a dead letter", async () => {
  await using broker = await createBroker({ clock: "manual" })
  const client = broker.client()
  await createTopics(client)
  const { store } = await openDatabase(client)
  const sendMail = vi.fn().mockRejectedValue(new Error("no such mailbox"))
  void createWorkers(client, store, { sendMail, reminderDelay: "1h" }).run()

  await placeOrder(store, order)
  await broker.until.groupLag("confirmations", 0, { timeout: "1m" })
  const letters = await client.deadLetters({ group: "confirmations" }).peek()
  expect(letters).toMatchObject([{ deliveryCount: 4, message: "Error: no such mailbox" }])
})
