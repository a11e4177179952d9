// Sends all messages of a producer or a transaction through one function `sendBatch`, whose source Sentry rewrites.
module.exports = (sender) => {
  const original = sender.sendBatch
  const sendBatch = async (batch) => {
    return original(batch)
  }
  const send = async ({ topic, messages, ...options }) => sendBatch({ ...options, topicMessages: [{ topic, messages }] })
  return Object.assign(sender, { send, sendBatch })
}
