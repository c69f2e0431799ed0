//! `--nodes` gives the same results as a run in memory, down to the text of each refusal, and
//! leaves nothing behind.

use std::{env, fs};

use minidlt_integration::{
    Clock, Foreground, free_base_port, not_run, processes_of, program, until,
};

use super::{EXAMPLES, Workspace, output_of};

/// Those of the largest example.
const MAX_NODES: usize = 9;

fn on_nodes(arguments: &str) -> String {
    format!("{arguments} --nodes --base-port {}", free_base_port(MAX_NODES))
}

#[track_caller]
fn assert_nothing_is_left(workspace: &Workspace) {
    assert_eq!(processes_of(workspace.path()), [""; 0]);
    assert_eq!(fs::read_dir(workspace.path().join("tmp")).expect("a directory").count(), 0);
}

#[test]
#[ignore = "full"]
fn examples_give_the_same_results_on_nodes() {
    let count = if env::var_os("TEST_LONG").is_some() { EXAMPLES.len() } else { 1 };
    for example in &EXAMPLES[..count] {
        println!("{example}");
        let workspace = Workspace::with_example(example);
        assert_eq!(workspace.test(&on_nodes("--verbose"), 0), workspace.test("--verbose", 0));
        assert_nothing_is_left(&workspace);
    }
}

#[test]
#[ignore = "full"]
fn deadline_after_a_change_of_types_runs_on_nodes_only_if_their_clock_can_be_set() {
    let workspace = Workspace::from_manual();
    assert!(
        workspace.test("deadline --nodes", 1).starts_with("deadline: not run: it sets the time")
    );
    let clock = match Clock::in_file(workspace.path().join("clock")) {
        Ok(clock) => clock,
        Err(why) => return not_run("a deadline on real nodes", &why),
    };
    let command =
        workspace.command(clock.program(), &on_nodes("deadline --verbose --clock-file clock"));
    // The refusal has the time of day, so the two texts differ.
    for output in [output_of(command, 0), workspace.test("deadline --verbose", 0)] {
        assert!(output.contains("B-3@Birch: Too late: now is 2027-01-15T"), "{output}");
    }
}

#[test]
#[ignore = "full"]
fn ctrl_c_leaves_nothing_behind() {
    let workspace = Workspace::with_example("food");
    let mut run = Foreground::start(workspace.command(program(&[]), &on_nodes("")));
    until("the nodes run", || processes_of(workspace.path()).len() == 4);
    assert_eq!(run.interrupt(), Some(130));
    assert_nothing_is_left(&workspace);
}
