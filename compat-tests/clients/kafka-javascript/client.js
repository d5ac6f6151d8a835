// The produce, consume, group and admin verbs of the compatibility tests with @confluentinc/kafka-javascript.

import { admin } from './admin.js'
import { ASSIGNORS, group } from './group.js'
import { CODECS, consume, produce } from './records.js'

const [verb, ...args] = process.argv.slice(2)
if (verb === 'produce' && args.length === 4 && CODECS.includes(args[2])) {
  await produce(...args)
} else if (verb === 'consume' && args.length === 2) {
  await consume(...args)
} else if (verb === 'group' && (args.length === 4 || args.length === 5) && ASSIGNORS.includes(args[3])) {
  await group(...args)
} else if (verb === 'admin' && args.length === 1) {
  await admin(...args)
} else {
  console.error(
    'usage: produce BOOTSTRAP TOPIC CODEC FILE | consume BOOTSTRAP TOPIC' +
      ` | group BOOTSTRAP TOPIC GROUP ${ASSIGNORS.join('|')} [INSTANCE_ID] | admin BOOTSTRAP`
  )
  process.exitCode = 2
}
