"""Runs the integration tests of JSON Web Key Sets and config providers against Apache Kafka, to show that they expect
Kafka's behavior. The tests name the differences."""
import functools
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "integration"))
import jwks_test
import providers_test
from harness import run

TESTS = (jwks_test.algorithms_and_key_members_decide_which_tokens_are_valid, jwks_test.changed_keys_take_effect,
         jwks_test.an_unknown_key_causes_one_early_request, providers_test.each_provider_supplies_a_password)

if __name__ == "__main__":
    run([functools.update_wrapper(functools.partial(test, "apache"), test) for test in TESTS])
