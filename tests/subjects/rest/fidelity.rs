//! Other implementations read what is written over HTTP.

use tests::tool::Tool;

#[test]
#[ignore = "tier 2: needs python, java"]
fn confluents_deserializers_avros_json_encoder_and_javas_partitioner_agree() {
    Tool::rest("fidelity").succeeds();
}
