//! The operations that move no amounts, and who signs them. They leave each founder its admin and
//! its node, and the clerk its role, because the model knows people by their names.

mod contracts;
mod members;
mod notices;
mod organisations;

use minidlt_protocol::registry::Registry;
use serde_json::{Value, json};

use super::Generator;
use crate::{
    history::{Action, Command, Commands, Delivery},
    model::{Model, Org},
    world::World,
};

/// Makes a command that would succeed, most of the time. The organisation is a founder that is
/// still a member.
type CommandSource = fn(&mut Generator, Org, &Registry) -> Option<Command>;

fn admin(organisation: impl std::fmt::Display) -> String {
    format!("admin@{organisation}")
}

fn change(author: impl ToString, kind: &str, content: Value) -> Command {
    Command::new(author, json!({"change": {kind: content}}))
}

impl Generator {
    pub(super) fn administer(&mut self, world: &World, model: &Model) -> Option<Action> {
        let source = match self.random.u32(..20) {
            ..6 => Self::user_command,
            6..9 => Self::node_command,
            9..14 => Self::newcomer_command,
            14..16 => Self::evidence,
            16..18 => Self::policy_command,
            _ => Self::authority_command,
        };
        self.commands(source, world, model)
    }

    pub(super) fn use_contract(&mut self, world: &World, model: &Model) -> Option<Action> {
        self.commands(Self::contract_command, world, model)
    }

    pub(super) fn publish_notice(&mut self, world: &World, model: &Model) -> Option<Action> {
        self.commands(Self::notice_command, world, model)
    }

    pub(super) fn withdraw_for_correction(
        &mut self,
        world: &World,
        model: &Model,
    ) -> Option<Action> {
        let proposal = format!("$file {}", world.proposals.keys().last()?);
        let user = admin(self.founder(model)?);
        let withdrawal =
            json!({"withdraw": {"proposal": proposal, "user": user, "replaced": true}});
        Some(Action::Commands(Commands {
            commands: vec![Command::new(user, withdrawal)],
            delivery: Delivery::Gateway,
        }))
    }

    fn commands(&mut self, source: CommandSource, world: &World, model: &Model) -> Option<Action> {
        let registry = &world.network.chain.registry;
        let founder = self.founder(model)?;
        let mut command = source(self, founder, registry)?;
        if self.chance(25) {
            self.change_signers(&mut command, registry);
        }
        let (_, organisation) = command.author.split_once('@')?;
        let has_gateway = world.network.node_of(&organisation.parse().ok()?).is_ok();
        let earlier = match self.random.u32(..20) {
            0 => Some(self.rotate_key(&command.author)),
            1..5 => source(self, founder, registry),
            _ => None,
        };
        let delivery = match self.random.u32(..10) {
            ..6 if has_gateway => Delivery::Gateway,
            6 if has_gateway => Delivery::NextBlock,
            _ => self.one_of([Delivery::OneBlock, Delivery::SeparateBlocks]),
        };
        Some(Action::Commands(Commands {
            commands: earlier.into_iter().chain([command]).collect(),
            delivery,
        }))
    }

    fn change_signers(&mut self, command: &mut Command, registry: &Registry) -> Option<()> {
        let members = || registry.users.keys().chain(registry.nodes.keys());
        let inactive = || members().filter(|member| registry.key_of(member).is_none());
        match self.random.u32(..8) {
            0 | 1 => command.author = self.pick(registry.users.keys())?.to_string(),
            2 | 3 => {
                let colleagues = members()
                    .filter(|member| command.author.ends_with(member.organisation.as_str()));
                command.author = self.pick(colleagues)?.to_string();
            }
            4 => command.volunteers.push(self.pick(inactive())?.to_string()),
            5 => {
                let changed = registry.users.values().filter(|user| user.revision > 0);
                let volunteer = self.pick(changed).map(|user| user.identity().to_string());
                command
                    .volunteers
                    .extend(volunteer.filter(|volunteer| *volunteer != command.author));
                command.first_keys = true;
            }
            _ => {
                command.refusing = self.some_of(Org::ALL, 70);
                command.volunteers = self.some_of(members().map(ToString::to_string), 10);
            }
        }
        Some(())
    }

    /// Rarely one that was replaced.
    fn revision_of(&mut self, kind: &str, name: impl std::fmt::Display) -> String {
        format!("{} {kind}/{name}", if self.chance(4) { "$stale" } else { "$revision" })
    }

    /// Rarely one that is taken.
    fn new_key(&mut self) -> String {
        if self.chance(6) { "$key clerk@Bank".into() } else { format!("$key {}", self.number()) }
    }

    /// Adds each of these options by chance.
    fn with_options(&mut self, mut content: Value, options: Value, percent: u32) -> Value {
        for (name, value) in
            self.some_of::<_, Vec<_>>(options.as_object().into_iter().flatten(), percent)
        {
            content[name] = value.clone();
        }
        content
    }

    /// One that the founders' admins can meet.
    fn founders_policy(&mut self) -> Value {
        let admins = Org::FOUNDERS.map(|founder| json!({"organisation": founder, "role": "admin"}));
        let majority = json!({"majority": "admin"});
        match self.random.u32(..4) {
            0 => json!({"at_least": 2, "of": admins}),
            1 => json!({"all": [majority, self.one_of(admins)]}),
            2 => json!({"any": [majority, self.one_of(admins)]}),
            _ => majority,
        }
    }
}
