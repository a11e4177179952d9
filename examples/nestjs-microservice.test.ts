import assert from "node:assert/strict"
import { createBroker } from "ottla/testing"
import { ShopClient, ShopController, startShop } from "./nestjs-microservice.js"
import { test } from "./test-runner.js"

test("a NestJS client gets responses and exceptions from the microservice, and its events are processed", async () => {
  await using broker = await createBroker({ port: 0 })
  const shop = await startShop([broker.bootstrap])
  const client = new ShopClient([broker.bootstrap])
  try {
    assert.equal(await client.price({ article: "tea", count: 2 }), 700)
    await assert.rejects(client.price({ article: "soup", count: 1 }), { message: "there is no article soup" })

    await client.sell({ article: "cake", count: 3 })
    const { sold } = shop.get(ShopController)
    assert.equal(await broker.until.is("the sale is counted", () => sold.get("cake"), { timeout: "3m" }), 3)
  } finally {
    await client.close()
    await shop.close()
  }
})
