import type { FullConfig, FullResult, Reporter, Suite } from "@playwright/test/reporter";

/** Ends the output with the line that all of the project's test suites print. A test that did not run has failed. */
export default class SummaryReporter implements Reporter {
  private suite?: Suite;
  private succeeded = false;

  onBegin(_config: FullConfig, suite: Suite) {
    this.suite = suite;
  }

  onEnd(result: FullResult) {
    this.succeeded = result.status === "passed";
  }

  onExit() {
    const tests = this.suite?.allTests() ?? [];
    const passed = tests.filter((test) => test.outcome() === "expected").length;
    console.log(`${passed} passed, ${Math.max(tests.length - passed, this.succeeded ? 0 : 1)} failed`);
    return Promise.resolve();
  }
}
