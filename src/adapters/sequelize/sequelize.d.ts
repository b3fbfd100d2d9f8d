// What is imported from Sequelize, which is no dependency of the checkout.
declare module 'sequelize' {
  export const Sequelize: {
    afterInit(hook: (orm: { readonly options: { readonly dialectModule: object } }) => void): void;
  };
}
