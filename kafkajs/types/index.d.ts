export * from "ottla/compat/kafkajs"
