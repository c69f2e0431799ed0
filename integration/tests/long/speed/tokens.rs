//! The cost of node keys in a token that takes 5 ms for a signature.

use minidlt_integration::{Cluster, Mode, figures::Aim};

use crate::bench::{bench, figure};

#[test]
fn slow_tokens_keep_most_of_the_throughput() {
    let rate = |in_tokens: bool| {
        let mut cluster = Cluster::init_with(4, Mode::Bft, &["--keys", "ed25519"]);
        if in_tokens {
            cluster.use_tokens(&["ed25519"], 5);
        }
        cluster.start_all();
        figure(
            &bench("tokens", "8s", &["--network", &cluster.network().display().to_string()]),
            "committed_per_s",
        )
    };
    let mut ratios = [(); 3].map(|()| rate(true) / rate(false));
    ratios.sort_by(f64::total_cmp);
    println!("with tokens: {ratios:.2?} of the rate");
    Aim::AtLeast(0.7).report("rate with slow tokens to that without", ratios[1]);
}
