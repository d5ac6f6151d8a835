// The verb `admin` of the clients in JavaScript: answers every line of standard input.

import { createInterface } from 'node:readline'

// `operations` has a function for each operation that the client has. `codeOf` tells Kafka's code of an error, null where
// the client refuses bad input by itself, and undefined of any other error, which ends the process.
export async function answer(operations, codeOf) {
  for await (const line of createInterface({ input: process.stdin })) {
    const { do: name, ...fields } = JSON.parse(line)
    let answer
    try {
      answer = { result: await operations[name](fields) ?? null }
    } catch (error) {
      answer = { error: codeOf(error) }
      if (answer.error === undefined) throw error
    }
    console.log(JSON.stringify(answer))
  }
}
